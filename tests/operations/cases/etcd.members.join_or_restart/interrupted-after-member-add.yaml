# Listed without a name: the member was added but never started, so it is replaced.
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: stopped}
  EtcdMembers: [4d - 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  EtcdVotes: [node1, node2, node3]
commands:
- systemctl stop etcd.service
- /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member remove 4d
- 'tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member add node1 --peer-urls=https://10.0.0.11:2380 ; do tries=$((tries + 1)); [ $tries -lt 15 ] && echo >&2 || exit 1; sleep 1; done'
- command: write /etc/default/etcd-start root:root 644
  stdin_has:
  - |
    ETCD_INITIAL_CLUSTER_STATE="existing"
  - |
    ETCD_INITIAL_CLUSTER="node2=https://10.0.0.12:2380,node3=https://10.0.0.13:2380,node1=https://10.0.0.11:2380"
- create /var/lib/etcd/pgha etcd:etcd 700
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
- write /etc/default/etcd root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
