arguments:
  parts: [monitoring, haproxy, pgbackrest, postgres, etcd, host]
facts:
  MatchingPaths: [/etc/systemd/system/prometheus-alertmanager.service.d/pgha.conf, /etc/systemd/journald.conf.d/50-pgha.conf]
commands:
- systemctl reset-failed prometheus-alertmanager.service 2>/dev/null || true
- for path in /etc/prometheus/alertmanager.yml /etc/systemd/system/prometheus-alertmanager.service.d/pgha.conf /etc/systemd/journald.conf.d/50-pgha.conf ; do rm -rf "$path" || exit 1; done && for path in /etc/systemd/system/prometheus-alertmanager.service.d ; do rmdir "$path" 2>/dev/null || true; done && systemctl daemon-reload && systemctl restart systemd-journald
