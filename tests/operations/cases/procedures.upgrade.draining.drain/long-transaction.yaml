facts:
  Backends: {'77': app}
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
peers:
  haproxy:
    PoolAction: true
    PoolerRows: [{close_needed: '1', database: app_ro, user: app, remote_pid: '77', pool_mode: transaction}]
refuses: [of app in app_ro is still open after 60 s, pg_terminate_backend(77)]
