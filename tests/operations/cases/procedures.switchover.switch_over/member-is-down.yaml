arguments: {candidate: null}
facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: stopped}
refuses: [node3 is not streaming]
