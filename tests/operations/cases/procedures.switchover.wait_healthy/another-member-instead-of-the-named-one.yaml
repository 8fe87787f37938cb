requested: {old: node1, new: node2, is_named: true}
facts:
  PatroniStatus: {node1: streaming, node2: streaming, node3: leader}
refuses:
- node3 has become the primary instead of node2
- pgha why
