host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  PgbackrestInfo:
    stanza: true
    errors: {}
    unreadable: ""
    version: "18"
    backups: [{repository: 1, label: x, type: full, stopped: 1, size: 1}]
commands:
- systemctl start --no-block pgbackrest-backup@full.service
