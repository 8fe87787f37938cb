facts:
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
  ReplicationLogin:
    in turn: [false, true]
noop: the primary accepts the password
