facts:
  MajorProgress:
    state: waiting
peers:
  haproxy:
    FilesAndUnits:
      units:
        pgha-pause-pools.service: running
commands:
- echo paused >/var/lib/pgha-upgrade/pools
