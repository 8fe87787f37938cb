facts:
  PatroniCluster: {node1: leader, node2: streaming, node3: streaming}
noop: node1 is healthy
