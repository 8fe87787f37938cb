host: pgbackrest
facts:
  PgbackrestInfo: null
noop: the deploy takes the first backup
