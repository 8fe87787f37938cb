host: pgbackrest
noop: this repository has no versions
