facts:
  MatchingPaths: []
  RoleAdditions: [REVOKE app FROM pgbouncer CASCADE;]
  RoleLimits: [ALTER ROLE postgres SET idle_session_timeout = 0;]
peers:
  node2: {MatchingPaths: []}
  node3: {MatchingPaths: []}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - REVOKE app FROM pgbouncer CASCADE;
  - ALTER ROLE postgres SET idle_session_timeout = 0;
