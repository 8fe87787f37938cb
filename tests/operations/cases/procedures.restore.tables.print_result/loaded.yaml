host: pgbackrest
noop: this only prints the result
