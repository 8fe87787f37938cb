facts:
  PatroniStatus:
    node1: leader
    node2: streaming synchronous
    node3: streaming synchronous lag=99000000
  EtcdVotes:
  - node1
  - node2
  - node3
refuses:
- node3 lags
