# The wait must not take ten minutes. A later step reports that PostgreSQL does not answer.
facts:
  PatroniCluster: {node1: leader}
  PatroniStatus: {node1: leader}
  StoredVerifiers: null
noop: node1 is healthy
