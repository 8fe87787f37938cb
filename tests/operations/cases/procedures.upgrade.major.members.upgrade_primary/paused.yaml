facts:
  MajorProgress:
    state: waiting
peers:
  haproxy:
    PoolAction: true
commands:
- echo paused >/var/lib/pgha-upgrade/pools
