# node9 was lost, and this host takes its place in the inventory. node8 leaves with the next one.
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: stopped}
  EtcdMembers: [2b node2 10.0.0.12, 9f node9 10.0.0.19, 8e node8 10.0.0.18]
  EtcdVotes: [node1, node2]
commands:
- systemctl stop etcd.service
- /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member remove 9f
- 'tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member add node1 --peer-urls=https://10.0.0.11:2380 ; do tries=$((tries + 1)); [ $tries -lt 15 ] && echo >&2 || exit 1; sleep 1; done'
- command: write /etc/default/etcd-start root:root 644
  stdin_has:
  - |
    ETCD_INITIAL_CLUSTER="node2=https://10.0.0.12:2380,node8=https://10.0.0.18:2380,node1=https://10.0.0.11:2380"
- create /var/lib/etcd/pgha etcd:etcd 700
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
- write /etc/default/etcd root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
