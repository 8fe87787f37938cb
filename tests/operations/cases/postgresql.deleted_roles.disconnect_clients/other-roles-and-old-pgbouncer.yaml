cluster:
  postgresql_roles: {app: {}, alice: {state: absent}}
peers:
  haproxy:
    PoolerRows: [{user: app, id: '7'}, {user: alice}]
noop: they have no connections
