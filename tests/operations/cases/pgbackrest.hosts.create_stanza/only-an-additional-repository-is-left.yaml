host: pgbackrest
options: {bootstrap: empty}
facts:
  PgbackrestInfo: {stanza: false, errors: {}, unreadable: "", version: "18", backups: [{repository: 2, type: full}]}
noop: "only an additional repository is left: the restore creates the stanza"
