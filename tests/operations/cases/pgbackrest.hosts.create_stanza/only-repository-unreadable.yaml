# The run ends with status 1, but continues: HAProxy may need a repair.
host: pgbackrest
facts:
  PgbackrestInfo: {stanza: true, errors: {1: "[13] Permission denied"}, unreadable: "[13] Permission denied", version: "", backups: []}
noop: skipped, since a repository could not be read
