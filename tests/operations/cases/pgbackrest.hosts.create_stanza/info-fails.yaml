host: pgbackrest
facts:
  PgbackrestInfo: null
refuses:
- 'pgbackrest: could not read the backups'
- Run `sudo -u postgres pgbackrest --stanza=pgha info` there.
