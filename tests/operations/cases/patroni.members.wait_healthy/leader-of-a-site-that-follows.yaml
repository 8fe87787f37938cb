# It is never promoted.
facts:
  PatroniCluster: {node1: streaming standby_leader}
noop: node1 is healthy
