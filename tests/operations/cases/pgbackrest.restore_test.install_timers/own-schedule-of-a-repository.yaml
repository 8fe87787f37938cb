# Reading a bucket costs money, so it has no timer by default. The main repository has none either.
host: pgbackrest
cluster:
  pgbackrest_verify_schedule: ""
  pgbackrest_repositories:
  - {name: nas, type: posix, path: /mnt/nas, retention_days: 30, full_schedule: daily, verify_schedule: monthly}
  - {name: bucket, type: gcs, bucket: b, path: /pgha, key_type: auto, retention_days: 30, full_schedule: daily}
facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-check@archive.timer: running, pgha-check@verify-nas.timer: running, pgha-check@restore-test.timer: running}
noop: the backup checks are scheduled
