arguments: {candidate: node1}
facts:
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
refuses: ["cannot fail over: node2 is the primary"]
