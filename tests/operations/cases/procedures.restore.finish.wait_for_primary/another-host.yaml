facts: {}
noop: the restored database has a primary
