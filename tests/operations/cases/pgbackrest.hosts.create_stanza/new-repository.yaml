cluster:
  pgbackrest_repositories:
  - {name: offsite, type: posix, path: /mnt/offsite, retention_days: 60, full_schedule: Sun 05:00}
  - {name: third, type: posix, path: /mnt/third, retention_days: 60, full_schedule: Sun 05:00}
host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  PgbackrestInfo:
    stanza: false
    errors: {}
    unreadable: ""
    version: "18"
    backups: [{repository: 1, label: x, type: full, stopped: 1, size: 1}, {repository: 3, label: y, type: full, stopped: 1, size: 1}]
commands:
- 'tries=0; until cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha stanza-create ; do tries=$((tries + 1)); [ $tries -lt 60 ] && echo >&2 || exit 1; sleep 1; done'
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha check
- systemctl start --no-block pgbackrest-backup-offsite@full.service
- systemctl reset-failed 'pgbackrest-backup-offsite@*.service'
- '[ ! -e /etc/pgha/seals.json ] || /usr/local/sbin/pgha-seals run'
logs:
- taking the first full backup to repository offsite
