cluster: {postgresql_databases: {app: {pool_mode: session}}}
facts:
  Backends: {'77': app}
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
peers:
  haproxy:
    PoolAction: true
    PoolerRows: [{close_needed: '1', database: app_ro, user: app, remote_pid: '77'}]
noop: this member has no pooled transaction
