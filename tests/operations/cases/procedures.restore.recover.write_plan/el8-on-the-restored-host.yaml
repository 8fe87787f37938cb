platform: el8
host: node2
facts:
  RestoreProgress: {}
  FilesAndUnits: {}
commands:
- "systemctl stop 'pgha-restore@*.service' && rm -f /data/pgdata.restore/mark /data/pgdata.restore/log /data/pgdata.restore/now /data/pgdata.restore/review /data/pgdata.restore/roles /data/pgdata.restore/returned && rm -rf /data/pgdata.restored"
- create /data/pgdata.restore postgres:postgres 700
- create /data/pgdata.restored postgres:postgres 700
- command: write /data/pgdata.restore/plan postgres:postgres 600
  stdin_has:
  - '"target": "2026-03-01 12:00:00Z"'
- command: write /usr/local/sbin/pgha-restore root:root 755 if cluster_restore-DIGEST imports
  stdin_has:
  - "export LC_ALL=C PATH='/usr/pgsql-18/bin':/usr/bin:/bin"
  - '"timeline": 3,'
  - '"follow": "3"'
  - '"highest": 3,'
  - '"target": "recovery_target_time=2026-03-01 12:00:00.000000+00"'
- command: write /etc/systemd/system/pgha-restore@.service root:root 644 && systemctl daemon-reload
  stdin_has:
  - ExecStart=/usr/local/sbin/pgha-restore %i
