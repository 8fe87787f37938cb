facts:
  EtcdUserNames: [root, root-0badf00d, patroni-0badf00d, root-d99ba5bf, patroni-c3a3a3d4]
commands:
- /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user delete patroni-0badf00d
- /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user delete root-0badf00d
