arguments:
  parts: [monitoring, haproxy, pgbackrest, postgres, etcd, host]
facts:
  MatchingPaths: []
noop: there are none
