cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
facts:
  InterfaceOf: ""
refuses:
- 'haproxy2: no network interface has the address 10.0.0.32'
