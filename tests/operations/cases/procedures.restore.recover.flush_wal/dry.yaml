host: pgbackrest
executing: false
facts: {}
noop: no primary answers
