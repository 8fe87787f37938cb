# For example, the primary rejects its password. The archive still gets a segment every minute.
host: node2
facts:
  PatroniCluster: {node1: leader, node2: replaying lag=9000000}
  PatroniStatus:
    in turn:
      - {node2: replaying replayed=100000000}
      - {node2: replaying replayed=200000000}
      - {node2: replaying replayed=300000000}
      - {node2: replaying replayed=400000000}
      - {node2: replaying replayed=500000000}
      - {node2: replaying replayed=600000000}
refuses:
- waiting for this member to be primary or streaming
