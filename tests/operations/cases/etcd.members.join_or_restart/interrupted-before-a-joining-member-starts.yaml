# The member was added and configured, but never started. It has to join again.
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/default/etcd-start: {mode: "644"}}
    units: {etcd.service: stopped}
  EtcdMembers: [4d - 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  EtcdVotes: [node1, node2, node3]
commands:
- systemctl stop etcd.service
- /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member remove 4d
- 'tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 member add node1 --peer-urls=https://10.0.0.11:2380 ; do tries=$((tries + 1)); [ $tries -lt 15 ] && echo >&2 || exit 1; sleep 1; done'
- write /etc/default/etcd-start root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
