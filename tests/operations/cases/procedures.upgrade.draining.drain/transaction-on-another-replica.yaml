facts: {Backends: {'78': app}}
peers:
  haproxy:
    PoolAction: true
    PoolerRows: [{close_needed: '1', database: app_ro, user: app, remote_pid: '77'}]
noop: this member has no pooled transaction
