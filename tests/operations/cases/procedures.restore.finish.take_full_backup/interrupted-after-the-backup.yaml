host: pgbackrest
facts:
  RestorableBackups: [20260301-010000F on 3, 20260305-010000F on 5]
peers:
  node2: {RecoveryLog: {timeline: "4"}}
noop: the new timeline already has a full backup
