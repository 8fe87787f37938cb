facts:
  EtcdUserNames: [root, root-d99ba5bf, patroni-c3a3a3d4, patroni-backup]
noop: no old users
