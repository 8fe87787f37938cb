facts:
  TemporaryInstance: null
refuses:
- PostgreSQL is not installed on node1
- Include the phase "packages", too.
