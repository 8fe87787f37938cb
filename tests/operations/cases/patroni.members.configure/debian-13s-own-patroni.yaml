# Patroni 4.0.7 needs three exceptions: see pgha/model/systems/versions.py.
platform: debian
facts:
  InstalledPackages: {patroni: 4.0.7-1}
  FilesAndUnits:
    paths: desired
    but:
      /etc/patroni/config.yml: changed
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: running}
commands:
- command: >-
    write /etc/patroni/config.yml postgres:postgres 600 if { errors=$(sed '/^etcd3:/,/^$/{s/^ hosts:$/ srv: unchecked/;/^ - /d}' {} | runuser -u postgres -- sh -c 'file=$(mktemp) && cat >"$file" && patroni --ignore-listen-port --validate-config "$file"; status=$?; rm -f "$file"; exit $status' 2>&1) || ! echo "$errors" | grep -vxF 'bootstrap.dcs.synchronous_mode quorum is not a boolean' >&2; } && rm -f /usr/local/lib/pgha-rewind.py && systemctl daemon-reload && systemctl reload patroni.service
  stdin_has:
  - 'patroni.api: ERROR'
  - '"synchronous_mode": "quorum"'
  - 'krbsrvname: "'
