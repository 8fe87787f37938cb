cluster:
  postgresql_roles: {app: {}, alice: {state: absent}}
facts:
  RoleAccess: {in_recovery: true, logins: [], connected: [alice], databases: {}, memberships: []}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has: ["usename = ANY (ARRAY['alice']::text[])"]
logs: [ends the sessions of alice]
