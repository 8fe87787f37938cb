host: haproxy
facts:
  RoutedSessions: []
  HaproxySwitches: [[rw, node1, in maintenance]]
peers:
  node1:
    PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
refuses: [gave up waiting, HAProxy has rw/node1 in maintenance]
