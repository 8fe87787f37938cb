# The run ends with status 1, but continues: the other repository, HAProxy and monitoring can work.
cluster:
  pgbackrest_repositories:
  - {name: offsite, type: posix, path: /mnt/offsite, retention_days: 60, full_schedule: Sun 05:00}
host: pgbackrest
facts:
  # null: the connection was lost for a while
  LastRun: {in turn: [running, null, running, failed, running, succeeded]}
  PgbackrestInfo: {stanza: true, errors: {}, unreadable: "", version: "18", backups: []}
commands:
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha check
- systemctl start --no-block pgbackrest-backup@full.service
- systemctl start --no-block pgbackrest-backup-offsite@full.service
- systemctl reset-failed 'pgbackrest-backup-offsite@*.service'
- '[ ! -e /etc/pgha/seals.json ] || /usr/local/sbin/pgha-seals run'
