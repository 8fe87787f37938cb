facts:
  MajorProgress:
    state: waiting
peers:
  haproxy:
    FilesAndUnits:
      units:
        pgha-pause-pools.service: stopped
commands:
- echo open >/var/lib/pgha-upgrade/pools
