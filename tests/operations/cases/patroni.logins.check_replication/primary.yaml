host: node2
facts:
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
noop: the primary accepts the password
