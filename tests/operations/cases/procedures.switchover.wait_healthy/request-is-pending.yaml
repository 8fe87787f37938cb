requested: {old: node1, new: node2}
facts:
  PatroniStatus:
    in turn:
    - {node1: leader, node2: streaming, node3: streaming}
    - {node1: leader, node2: streaming, node3: streaming}
    - {node1: streaming, node2: leader, node3: streaming}
  EtcdValue: '{"leader": "node1"}'
noop: all members are healthy
logs:
- node2 is the primary
