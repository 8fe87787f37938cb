facts:
  StoredVerifiers: {in_recovery: false, roles: {}}
noop: passwords are up to date
