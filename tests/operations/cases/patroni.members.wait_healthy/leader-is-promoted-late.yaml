facts:
  PatroniCluster: {node1: leader}
  PatroniStatus: {node1: starting}
  StoredVerifiers:
    in turn:
      - null
      - {in_recovery: true, roles: {}}
      - {in_recovery: false, roles: {}}
noop: node1 is healthy
