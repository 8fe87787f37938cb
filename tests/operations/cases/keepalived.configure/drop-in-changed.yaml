cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
facts:
  InterfaceOf: eth0
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/keepalived.service.d/pgha.conf: changed}
    units: {keepalived.service: running}
commands:
- write /etc/systemd/system/keepalived.service.d/pgha.conf root:root 644 && systemctl daemon-reload && systemctl enable keepalived.service && systemctl restart keepalived.service
