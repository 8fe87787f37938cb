facts:
  EtcdUserNames: [root, patroni-0badf00d, root-d99ba5bf]
noop: no old users
