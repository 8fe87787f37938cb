host: pgbackrest
facts: {}
noop: it is the same database
