facts:
  PatroniStatus: null
  GateState: null
peers:
  node2: unreachable
  node3: unreachable
  pgbackrest: {RepositoryInfo: null}
noop: the status follows at the end
