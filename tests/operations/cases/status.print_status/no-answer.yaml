facts:
  PatroniStatus: null
  GateState: null
peers:
  node2: unreachable
  node3: unreachable
  pgbackrest: {PgbackrestInfo: null}
noop: the status follows at the end
