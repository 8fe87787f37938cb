facts:
  PoolerAccess: null
refuses:
- 'node1: PostgreSQL does not answer'
