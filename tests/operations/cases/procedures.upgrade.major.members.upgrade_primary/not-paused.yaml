facts:
  MajorProgress:
    state: waiting
peers:
  haproxy:
    PoolAction: false
commands:
- echo open >/var/lib/pgha-upgrade/pools
