facts:
  RestoreProgress: {}
  FilesAndUnits: {}
commands:
- "systemctl stop 'pgha-restore@*.service' && rm -f /data/pgdata.restore/mark /data/pgdata.restore/log /data/pgdata.restore/now /data/pgdata.restore/review /data/pgdata.restore/roles /data/pgdata.restore/returned && rm -rf /data/pgdata.restored"
- create /data/pgdata.restore postgres:postgres 700
- write /data/pgdata.restore/plan postgres:postgres 600 && systemctl daemon-reload
