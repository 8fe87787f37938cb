# etcd reads the CA file only when it starts.
facts:
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/pgha/ca.crt: {mtime: 3000}}
    units: {etcd.service: running}
  EtcdVotes: [node1, node2, node3]
commands:
- systemctl daemon-reload && systemctl stop etcd.service && systemctl start --no-block etcd.service
