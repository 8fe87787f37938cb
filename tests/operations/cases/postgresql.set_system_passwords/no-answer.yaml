facts:
  StoredVerifiers: null
noop: PostgreSQL does not answer yet; Patroni creates the roles
