active: [node1, node2, haproxy]
facts:
  EtcdUserNames: [root, patroni-0badf00d, root-d99ba5bf, patroni-c3a3a3d4]
logs:
- keeping old etcd users until a run includes node3
noop: other hosts may still use the old passwords
