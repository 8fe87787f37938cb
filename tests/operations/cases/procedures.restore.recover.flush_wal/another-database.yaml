host: pgbackrest
arguments: {is_same_database: false}
facts: {}
noop: the restore does not need this cluster's WAL
