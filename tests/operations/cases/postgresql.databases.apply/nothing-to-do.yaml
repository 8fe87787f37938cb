facts:
  ServerObjects: ready
noop: roles and databases are up to date
