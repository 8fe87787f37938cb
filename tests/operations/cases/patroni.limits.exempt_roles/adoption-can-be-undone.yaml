facts:
  MatchingPaths: []
  RoleAdditions: [REVOKE app FROM pgbouncer CASCADE;]
  RoleLimits: []
peers:
  node2: {MatchingPaths: []}
  node3: {MatchingPaths: [/var/lib/pgha-adopt]}
noop: nothing to change
