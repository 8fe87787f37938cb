host: pgbackrest
facts:
  RestorableBackups: null
peers:
  node2: {RecoveryLog: {timeline: "4"}}
refuses:
- could not read the backups on pgbackrest
