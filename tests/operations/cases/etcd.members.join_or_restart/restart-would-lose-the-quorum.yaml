facts:
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/default/etcd: changed}
    units: {etcd.service: running}
  EtcdVotes: [node1, node2]
refuses:
- "restarting etcd on node1 would lose the quorum: 2 of 3 members are healthy"
- Bring the unhealthy members back first, then run this again.
