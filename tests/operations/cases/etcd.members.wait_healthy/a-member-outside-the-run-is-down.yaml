active: [node1, node2]
facts:
  FilesAndUnits: {but: {/etc/default/etcd: {mode: "644"}}}
  EtcdVotes: [node1, node2]
noop: etcd is healthy
