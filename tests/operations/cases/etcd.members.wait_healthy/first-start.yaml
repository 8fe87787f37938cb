facts:
  FilesAndUnits:
    but: {/etc/default/etcd: {mode: "644"}, /etc/default/etcd-start: {mode: "644"}}
  EtcdVotes:
    in turn: [null, [node1], [node1, node2, node3]]
commands:
- rm -f /etc/default/etcd-start
