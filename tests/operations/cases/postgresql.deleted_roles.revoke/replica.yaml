cluster:
  postgresql_roles: {app: {}, alice: {state: absent}}
facts:
  RoleAccess: {in_recovery: true, logins: [alice], connected: [], databases: {}, memberships: []}
noop: replicated from the primary
