arguments:
  step:
    services:
    - etcd
facts:
  OutdatedServices: {}
noop: no service runs replaced files
