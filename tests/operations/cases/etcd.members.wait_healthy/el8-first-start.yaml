platform: el8
facts:
  FilesAndUnits: {but: {/etc/etcd/etcd.conf-start: {mode: "644"}}}
  EtcdVotes: [node1, node2, node3]
commands:
- rm -f /etc/etcd/etcd.conf-start
