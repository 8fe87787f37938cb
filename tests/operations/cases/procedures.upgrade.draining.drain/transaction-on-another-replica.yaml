facts:
  Backends: {'78': app}
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
peers:
  haproxy:
    PoolAction: true
    PoolerRows: [{close_needed: '1', database: app_ro, user: app, remote_pid: '77', pool_mode: transaction}]
noop: this member has no pooled transaction
