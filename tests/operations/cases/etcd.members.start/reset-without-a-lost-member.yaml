# The user has followed docs/etcd.md on the members that are left.
active: [node1, node2]
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/etcd.service.d/pgha.conf: absent, /var/lib/etcd/pgha: absent}
    units: {etcd.service: stopped}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none}}
  node3: unreachable
commands:
- command: write /etc/default/etcd-start root:root 644
  stdin_has:
  - |
    ETCD_INITIAL_CLUSTER="node1=https://10.0.0.11:2380,node2=https://10.0.0.12:2380"
- create /var/lib/etcd/pgha etcd:etcd 700
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
