facts:
  PatroniStatus: {node1: unreachable, node2: streaming, node3: streaming}
refuses: [another primary]
