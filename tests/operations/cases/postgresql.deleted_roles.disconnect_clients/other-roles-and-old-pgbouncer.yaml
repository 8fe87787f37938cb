cluster:
  postgresql_roles: {app: {}, alice: {state: absent}}
active: [node1]
facts:
  RoleAccess: {in_recovery: false, logins: []}
peers:
  haproxy:
    PoolerRows: [{user: app, id: '7'}, {user: alice}]
noop: they have no connections
