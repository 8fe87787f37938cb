facts:
  MajorProgress:
    state: waiting
  UnloggedTables: [public.cache in app]
peers:
  haproxy:
    PoolAction: true
commands:
- echo rows >/var/lib/pgha-upgrade/pools
