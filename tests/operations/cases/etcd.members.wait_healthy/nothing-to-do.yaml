facts:
  FilesAndUnits: {but: {/etc/default/etcd: {mode: "644"}}}
  EtcdVotes: [node1, node2, node3]
noop: etcd is healthy
