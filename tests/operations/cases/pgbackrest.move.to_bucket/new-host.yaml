cluster:
  pgbackrest_bucket: {type: gcs, bucket: backups, path: /pgha, key_type: auto}
host: pgbackrest
facts:
  ConfiguredBuckets: {}
noop: there are no backups to move
