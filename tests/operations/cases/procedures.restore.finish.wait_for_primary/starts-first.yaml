host: node2
facts:
  PatroniStatus: {in turn: [{node1: unreachable, node2: starting, node3: unreachable}, {node1: unreachable, node2: leader, node3: unreachable}]}
noop: the restored database has a primary
