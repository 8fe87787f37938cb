host: node2
facts:
  LastRun: {in turn: [running, succeeded]}
  RestoreProgress: {plan: ours, mark: reached with 20260301-010000F, patroni: inactive}
  FilesAndUnits: {but: {}, paths: desired}
peers:
  pgbackrest: {ArchiveListing: {newest: 4}}
commands:
- systemctl start --no-block pgha-restore@promote.service
