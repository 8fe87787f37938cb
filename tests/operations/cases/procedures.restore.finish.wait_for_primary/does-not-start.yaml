host: node2
facts:
  PatroniStatus: {node1: unreachable, node2: stopped, node3: unreachable}
refuses:
- waiting for a primary
