host: node3
facts:
  MajorProgress:
    state: finished
commands:
- mv -T /data/pgdata /data/pgdata.upgrade-old && rm -rf /data/pgdata.upgrade-old
