host: pgbackrest
executing: false
facts:
  PgbackrestInfo: null
noop: 'not ready yet: could not read the backups'
