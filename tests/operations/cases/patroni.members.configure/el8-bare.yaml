platform: el8
facts:
  FilesAndUnits:
    paths: none
    units: {patroni.service: stopped}
commands:
- mkdir -p /var/lib/pgsql/.config/patroni && ln -sf /etc/patroni/patroni.yml /var/lib/pgsql/.config/patroni/patronictl.yaml
- mkdir -p /root/.config/patroni && ln -sf /etc/patroni/patroni.yml /root/.config/patroni/patronictl.yaml
- create /data/pgdata postgres:postgres 700
- write /usr/local/bin/pgha-pg-rewind root:root 755
- write /usr/local/sbin/pgha-wait-new-leader root:root 755
- write /etc/systemd/system/patroni.service.d/pgha.conf root:root 644
- command: >-
    write /etc/patroni/patroni.yml postgres:postgres 600 if sed '/^etcd3:/,/^$/{s/^ hosts:$/ srv: unchecked/;/^ - /d}' {} | runuser -u postgres -- sh -c 'file=$(mktemp) && cat >"$file" && patroni --ignore-listen-port --validate-config "$file"; status=$?; rm -f "$file"; exit $status'
  stdin_has:
  - |
    bin_dir: /usr/pgsql-18/bin
- systemctl unmask patroni.service && systemctl daemon-reload && { systemctl reset-failed patroni.service 2>/dev/null || true; } && systemctl enable --now patroni.service
