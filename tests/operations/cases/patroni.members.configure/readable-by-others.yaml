facts:
  FilesAndUnits:
    paths: desired
    but:
      /etc/patroni/config.yml: {mode: "644"}
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: running}
commands:
- >-
  write /etc/patroni/config.yml postgres:postgres 600 if sed '/^etcd3:/,/^$/{s/^ hosts:$/ srv: unchecked/;/^ - /d}' {} | runuser -u postgres -- sh -c 'file=$(mktemp) && cat >"$file" && patroni --ignore-listen-port --validate-config "$file"; status=$?; rm -f "$file"; exit $status' && rm -f /usr/local/lib/pgha-rewind.py && systemctl daemon-reload && systemctl reload patroni.service
