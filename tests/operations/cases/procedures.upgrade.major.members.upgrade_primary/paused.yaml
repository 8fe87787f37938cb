facts:
  MajorProgress:
    state: waiting
  UnloggedTables: []
peers:
  haproxy:
    PoolAction: true
commands:
- echo paused >/var/lib/pgha-upgrade/pools
