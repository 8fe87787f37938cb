host: haproxy
facts:
  RoutedSessions:
    in turn:
      - [{address: "", port: 0, in_recovery: false, written: false, error: refused}]
      - [{address: 10.0.0.12, port: 5432, in_recovery: false, written: true, error: ""}]
  HaproxySessions: null
noop: writes reach the primary
