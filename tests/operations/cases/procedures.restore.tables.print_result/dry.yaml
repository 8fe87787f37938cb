host: pgbackrest
executing: false
noop: this only prints the result
