# Replaying the archive may take hours. Patroni reports the same state for a replica that waits in vain.
host: node2
facts:
  PatroniCluster:
    in turn:
      - {node1: leader, node2: replaying lag=99000000}
      - {node1: leader, node2: replaying lag=99000000}
      - {node1: leader, node2: replaying lag=99000000}
      - {node1: leader, node2: replaying lag=99000000}
      - {node1: leader, node2: replaying lag=99000000}
      - {node1: leader, node2: replaying lag=99000000}
      - {node1: leader, node2: streaming}
  PatroniStatus:
    in turn:
      - {node2: replaying replayed=100000000}
      - {node2: replaying replayed=200000000}
      - {node2: replaying replayed=300000000}
      - {node2: replaying replayed=400000000}
      - {node2: replaying replayed=500000000}
      - {node2: replaying replayed=600000000}
noop: node2 is healthy
