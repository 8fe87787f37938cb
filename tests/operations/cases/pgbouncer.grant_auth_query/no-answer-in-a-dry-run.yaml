executing: false
facts:
  PoolerAccess: null
noop: 'not ready yet: PostgreSQL does not answer'
