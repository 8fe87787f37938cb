cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
platform: el8
facts:
  InterfaceOf: ens3
  FilesAndUnits:
    paths: none
    units: {keepalived.service: stopped}
commands:
- write /etc/systemd/system/keepalived.service.d/pgha.conf root:root 644
- write /etc/keepalived/keepalived.conf root:root 644 if runuser -u nobody -- keepalived --config-test --use-file {} && systemctl daemon-reload && systemctl enable keepalived.service && systemctl restart keepalived.service
