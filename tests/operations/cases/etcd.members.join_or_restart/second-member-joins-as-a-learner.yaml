host: node2
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: stopped}
  EtcdMembers:
    in turn:
    - [1a node1 10.0.0.11]
    - [1a node1 10.0.0.11, 2b - 10.0.0.12 learner]
  EtcdVotes: [node1, node2]
commands:
- systemctl stop etcd.service
- tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member add node2 --peer-urls=https://10.0.0.12:2380 --learner ; do tries=$((tries + 1)); [ $tries -lt 15 ] && echo >&2 || exit 1; sleep 1; done
- write /etc/default/etcd-start root:root 644
- create /var/lib/etcd/pgha etcd:etcd 700
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
- write /etc/default/etcd root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
- tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.13:2379 member promote 2b ; do tries=$((tries + 1)); [ $tries -lt 120 ] && echo >&2 || exit 1; sleep 1; done
