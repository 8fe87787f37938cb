facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
noop: nothing to restart
