host: haproxy
facts:
  RoutedSessions: []
  HaproxySwitches: [[rw, node2, in maintenance], [ro_primary, node1, drained]]
peers:
  node1:
    PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
refuses: [timed out after, HAProxy has rw/node2 in maintenance]
