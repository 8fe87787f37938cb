cluster:
  groups: {pgbackrest: []}
  pgbackrest_bucket: {type: gcs, bucket: backups, path: /pgha, key_type: auto}
active: [node1]
facts:
  PatroniStatus: null
  OtherClaim: [10.9.0.1, 9000]
refuses: [belong to another cluster (10.9.0.1)]
