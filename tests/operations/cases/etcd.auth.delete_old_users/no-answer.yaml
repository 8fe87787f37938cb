facts:
  EtcdUserNames: null
noop: no old users
