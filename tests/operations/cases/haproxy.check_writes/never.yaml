host: haproxy
facts:
  RoutedSessions: [{address: 10.0.0.12, port: 5432, in_recovery: true, written: false, error: read-only}]
refuses:
- waiting for a write through HAProxy
