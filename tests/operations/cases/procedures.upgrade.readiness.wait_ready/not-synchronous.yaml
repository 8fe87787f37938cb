facts:
  PatroniStatus:
    node1: leader
    node2: streaming synchronous
    node3: streaming
  EtcdVotes:
  - node1
  - node2
  - node3
refuses:
- node3 is not a synchronous standby yet
