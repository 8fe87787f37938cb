host: pgbackrest
facts:
  FilesAndUnits:
    paths: desired
    units: {pgbackrest-backup@full.timer: running, pgbackrest-backup@diff.timer: running}
noop: the repositories are configured and the backup timers are running
