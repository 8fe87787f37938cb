facts:
  PoolerAccess: {in_recovery: true, role: false, source: null, parameters: null, open_to: []}
noop: replicated from the primary
