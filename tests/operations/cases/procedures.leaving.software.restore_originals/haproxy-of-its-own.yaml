host: haproxy
facts:
  HostOrigins:
    footprint:
      enabled: [firewalld.service, haproxy.service]
  MatchingPaths: [/etc/pgha/originals/haproxy.cfg]
commands:
- mv -T /etc/pgha/originals/haproxy.cfg /etc/haproxy/haproxy.cfg
- systemd-tmpfiles --create --prefix=/etc/default/locale || true
- systemctl enable --now haproxy.service || true
- for path in /var/lib/etcd/pgha /data/pgha-restore-test /data/pgbackrest /root/.config/patroni /root/.config /etc/patroni /etc/systemd/journald.conf.d /etc/systemd/logind.conf.d /etc/grafana/provisioning/dashboards /etc/grafana/provisioning/datasources /etc/grafana/provisioning /etc/grafana /etc/postgresql /etc/xml /etc/sysusers.d /var/log/postgresql /var/lib/haproxy/dev /var/lib/haproxy /var/lib/pgha/metrics /var/lib/pgha /data ; do rmdir "$path" 2>/dev/null || true; done && rm -rf /etc/pgha /run/pgha.lock
