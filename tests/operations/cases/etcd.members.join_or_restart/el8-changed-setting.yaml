platform: el8
cluster: {etcd_quota_mib: 4096}
facts:
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/etcd/etcd.conf: changed}
    units: {etcd.service: running}
  EtcdVotes: [node1, node2, node3]
commands:
- write /etc/etcd/etcd.conf root:root 644
- systemctl daemon-reload && systemctl stop etcd.service && systemctl start --no-block etcd.service
