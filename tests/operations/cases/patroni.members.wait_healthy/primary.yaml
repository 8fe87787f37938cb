facts:
  PatroniCluster: {node1: leader, node2: streaming, node3: streaming}
  StoredVerifiers: {in_recovery: false, roles: {}}
noop: node1 is healthy
