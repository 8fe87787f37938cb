facts:
  PatroniCluster: {node1: leader}
  StoredVerifiers: {in_recovery: true, roles: {}}
refuses:
- waiting for this member to be primary or streaming
