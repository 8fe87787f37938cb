host: node2
facts:
  RestoreProgress: {plan: ours, mark: reached with 20260301-010000F, patroni: inactive}
peers:
  pgbackrest: {ArchiveListing: null}
refuses:
- could not read the timelines in the archive on pgbackrest
