cluster:
  groups: {pgbackrest: []}
  pgbackrest_bucket: {type: gcs, bucket: backups, path: /pgha, key_type: auto}
active: [node1]
facts:
  ClusterId: null
  FilesAndUnits: {}
peers:
  node2: {ClusterId: "7"}
commands:
- write /usr/local/sbin/pgha-turn root:root 700
- write /etc/systemd/system/pgha-turn@.service root:root 644
- {command: "write /etc/pgha/cluster-id root:root 644", stdin: "7\n"}
- write /usr/local/bin/pgha-claim root:root 755
- write /etc/systemd/system/pgha-claim.service root:root 644 && systemctl daemon-reload
  && systemctl enable pgha-claim.service && systemctl restart pgha-claim.service
