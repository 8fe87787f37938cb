facts:
  EtcdVotes: [node1, node2, node3]
noop: healthy, or without a quorum of others
