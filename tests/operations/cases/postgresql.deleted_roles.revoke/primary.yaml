cluster:
  postgresql_roles: {app: {}, alice: {state: absent}}
facts:
  RoleAccess: {in_recovery: false, logins: [alice], connected: [], databases: {}, subscriptions: [], memberships: []}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - SET lock_timeout = '2s';
  - ALTER ROLE "alice" NOLOGIN;
  - pg_terminate_backend(pid, 5000)
logs: [ALTER ROLE "alice" NOLOGIN;]
