arguments: {candidate: node3}
facts:
  PatroniStatus: {node1: leader, node2: streaming synchronous, node3: streaming}
refuses:
- waiting for node3 to have all commits and replication slots
