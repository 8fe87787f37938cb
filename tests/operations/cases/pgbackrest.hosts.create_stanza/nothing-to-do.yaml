host: pgbackrest
facts:
  PgbackrestInfo:
    stanza: true
    errors: {}
    unreadable: ""
    version: "18"
    backups: [{repository: 1, label: x, type: full, stopped: 1, size: 1}]
noop: every repository has a full backup
