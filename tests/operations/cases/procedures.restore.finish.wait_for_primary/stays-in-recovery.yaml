host: node2
facts:
  PatroniStatus: {node1: unreachable, node2: replaying replayed=7, node3: unreachable}
refuses:
- waiting for a primary
