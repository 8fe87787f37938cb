arguments: {candidate: null}
facts:
  PatroniConfig: {}
  PatroniStatus: {node1: leader, node2: streaming synchronous lag=9, node3: streaming synchronous}
peers:
  haproxy: {PoolAction: false}
refuses: [could not pause the pools on haproxy]
