facts:
  PoolerAccess: {in_recovery: true, role: false, source: null, open_to: []}
noop: replicated from the primary
