options:
  lose_unlogged_rows: 'yes'
facts:
  MajorProgress:
    state: waiting
  UnloggedTables: [public.cache in app]
peers:
  haproxy:
    PoolAction: true
commands:
- echo paused >/var/lib/pgha-upgrade/pools
