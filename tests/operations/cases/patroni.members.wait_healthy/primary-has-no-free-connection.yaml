# This deploy may be the one that raises max_connections.
facts:
  PatroniCluster: {node1: leader}
  PatroniStatus: {node1: leader}
  StoredVerifiers: null
noop: node1 is healthy
