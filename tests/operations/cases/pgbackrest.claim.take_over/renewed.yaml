cluster:
  groups: {pgbackrest: []}
  pgbackrest_bucket: {type: gcs, bucket: backups, path: /pgha, key_type: auto}
active: [node1]
arguments: {data: /data/restored}
facts:
  PatroniStatus: null
  OtherClaim:
    in turn: [[10.9.0.1, 50], [10.9.0.1, 2]]
refuses: [which is still running]
