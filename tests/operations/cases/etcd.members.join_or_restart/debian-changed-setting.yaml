platform: debian
cluster: {etcd_quota_mib: 4096}
facts:
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/default/etcd: changed}
    units: {etcd.service: running}
  EtcdVotes: [node1, node2, node3]
commands:
- command: write /etc/default/etcd root:root 644
  stdin_has:
  - |
    ETCD_QUOTA_BACKEND_BYTES="4294967296"
- systemctl daemon-reload && systemctl stop etcd.service && systemctl start --no-block etcd.service
