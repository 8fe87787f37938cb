# `ps` rounds: a process that started right after its drop-in can look one second older.
cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
facts:
  InterfaceOf: eth0
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/keepalived.service.d/pgha.conf: {mtime: 2001}}
    units: {keepalived.service: running}
noop: already running with this configuration
