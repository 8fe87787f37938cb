facts:
  PatroniStatus:
    node1: leader
    node2: streaming synchronous
    node3: streaming synchronous
  EtcdVotes:
  - node1
  - node2
refuses:
- etcd on node3 is not healthy
