host: haproxy
facts:
  RoutedSessions: []
  HaproxySwitches: [[rw, "", disabled]]
peers:
  node1:
    PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
refuses: [gave up waiting, HAProxy has the frontend rw disabled]
