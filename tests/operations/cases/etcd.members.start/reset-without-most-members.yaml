active: [node1]
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/etcd.service.d/pgha.conf: absent, /var/lib/etcd/pgha: absent}
    units: {etcd.service: stopped}
  EtcdMembers: null
peers: {node2: unreachable, node3: unreachable}
refuses:
- "cannot create a new etcd cluster: node2, node3 may have etcd data, and could not be reached"
