requested: {old: node1, new: node2}
facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
  EtcdValue: ""
refuses:
- "could not switch over to node2: node1 is still the primary"
