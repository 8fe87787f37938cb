host: node2
facts:
  PatroniCluster: {node1: leader, node2: replaying}
  PatroniStatus: {node2: replaying replayed=7}
refuses:
- waiting for this member to be primary or streaming
