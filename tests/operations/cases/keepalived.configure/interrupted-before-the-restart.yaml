# keepalived runs, but started before its drop-in was written.
cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
facts:
  InterfaceOf: eth0
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/keepalived.service.d/pgha.conf: {mtime: 3000}}
    units: {keepalived.service: running}
commands:
- systemctl daemon-reload && systemctl enable keepalived.service && systemctl restart keepalived.service
