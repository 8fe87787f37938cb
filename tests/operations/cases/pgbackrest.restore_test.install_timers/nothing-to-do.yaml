host: pgbackrest
facts:
  FilesAndUnits: {paths: desired, units: {pgha-check@archive.timer: running, pgha-check@verify.timer: running, pgha-check@restore-test.timer: running}}
noop: the backup checks are scheduled
