cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
facts:
  InterfaceOf: eth0
  FilesAndUnits:
    paths: desired
    units: {keepalived.service: running}
noop: already running with this configuration
