host: node3
facts:
  EtcdVotes: [node1, node2]
  LastError: ""
noop: the data was not set back
