host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  PgbackrestInfo:
    stanza: true
    errors: {}
    unreadable: ""
    version: "18"
    backups: [{repository: 1, label: x, type: diff, stopped: 1, size: 1}]
commands:
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha check
- systemctl start --no-block pgbackrest-backup@full.service
- systemctl reset-failed 'pgbackrest-backup@*.service'
- '[ ! -e /etc/pgha/seals.json ] || /usr/local/sbin/pgha-seals run'
logs:
- taking the first full backup to repository main
