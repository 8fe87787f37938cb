host: haproxy
cluster: {haproxy_max_connections: 300}
facts:
  RoutedSessions: [{address: "", in_recovery: false, written: false, error: timeout expired}]
  HaproxySessions: {rw: 300, ro: 2}
refuses:
- waiting for a write through HAProxy
- all 300 sessions are in use (haproxy_max_connections)
