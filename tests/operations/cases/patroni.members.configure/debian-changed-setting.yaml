# Patroni reloads and reports which members need a restart. It is never restarted itself.
platform: debian
facts:
  FilesAndUnits:
    paths: desired
    but:
      /etc/patroni/config.yml: changed
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: running}
commands:
- >-
  write /etc/patroni/config.yml postgres:postgres 600 if sed '/^etcd3:/,/^$/{s/^ hosts:$/ srv: unchecked/;/^ - /d}' {} | runuser -u postgres -- sh -c 'file=$(mktemp) && cat >"$file" && patroni --ignore-listen-port --validate-config "$file"; status=$?; rm -f "$file"; exit $status' && rm -f /usr/local/lib/pgha-rewind.py && systemctl daemon-reload && systemctl reload patroni.service
