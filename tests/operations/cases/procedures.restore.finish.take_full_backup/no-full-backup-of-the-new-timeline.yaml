host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  RestorableBackups: [20260301-010000F on 3, 20260302-010000F_20260303-010000D on 4]
peers:
  node2: {RecoveryLog: {timeline: "4"}}
commands:
- 'systemctl start --no-block pgbackrest-backup@full.service'
logs:
- taking a full backup of the new timeline
