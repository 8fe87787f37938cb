# The other members know node1 at its old address.
facts:
  EtcdMembers: [1a node1 10.0.0.99, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/default/etcd: changed}
    units: {etcd.service: running}
  EtcdVotes:
    in turn:
      - [node2, node3]
      - [node1, node2, node3]
commands:
- /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member update 1a --peer-urls=https://10.0.0.11:2380
- write /etc/default/etcd root:root 644
- systemctl daemon-reload && systemctl stop etcd.service && systemctl start --no-block etcd.service
