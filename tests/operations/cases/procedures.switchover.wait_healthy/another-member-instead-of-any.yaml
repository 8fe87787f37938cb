requested: {old: node1, new: node2}
facts:
  PatroniStatus: {node1: streaming, node2: streaming, node3: leader}
noop: all members are healthy
logs:
- node3 is the primary
