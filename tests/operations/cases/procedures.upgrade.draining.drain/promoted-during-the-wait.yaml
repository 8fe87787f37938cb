facts:
  PatroniStatus:
    in turn:
      - {node1: streaming, node2: leader, node3: streaming}
      - {node1: leader, node2: streaming, node3: streaming}
refuses: [the state of node2 has changed]
