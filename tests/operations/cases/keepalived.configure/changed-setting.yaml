cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
facts:
  InterfaceOf: eth0
  FilesAndUnits:
    paths: desired
    but: {/etc/keepalived/keepalived.conf: changed}
    units: {keepalived.service: running}
commands:
- write /etc/keepalived/keepalived.conf root:root 644 if runuser -u nobody -- keepalived --config-test --use-file {} && systemctl daemon-reload && systemctl reload keepalived.service
