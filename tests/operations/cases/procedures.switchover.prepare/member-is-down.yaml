arguments: {candidate: node2}
facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: unreachable}
refuses:
- 'cannot switch over: node3 is not streaming'
