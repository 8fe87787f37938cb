cluster:
  groups: {pgbackrest: []}
  pgbackrest_bucket: {type: gcs, bucket: backups, path: /pgha, key_type: auto}
active: [node1]
arguments: {data: /data/restored}
facts:
  PatroniStatus: null
  OtherClaim:
    in turn: [[10.9.0.1, 9], [10.9.0.1, 99], [10.9.0.1, 151]]
commands:
- cd / && runuser -u postgres -- /usr/local/bin/pgha-claim take /data/restored
