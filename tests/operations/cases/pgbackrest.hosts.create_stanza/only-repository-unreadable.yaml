host: pgbackrest
facts:
  PgbackrestInfo: {stanza: true, errors: {1: "[13] Permission denied"}, unreadable: "[13] Permission denied", version: "", backups: []}
refuses:
- "pgBackRest on pgbackrest could not read repository main: [13] Permission denied"
- Run `sudo -u postgres pgbackrest --stanza=pgha info` there.
