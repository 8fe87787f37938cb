arguments: {candidate: null}
facts:
  PatroniConfig: {}
  PatroniStatus:
    in turn:
      - {node1: leader, node2: streaming synchronous lag=9, node3: streaming synchronous}
      - {node1: leader, node2: stopped, node3: streaming synchronous}
refuses: [the state of node2 has changed]
