# A backup of the empty cluster would be the one that `pgha restore latest` finds.
facts:
  LastRun: {in turn: [running, succeeded]}
  PgbackrestInfo: {stanza: false, errors: {}, unreadable: "", version: "", backups: []}
host: pgbackrest
options: {bootstrap: empty}
arguments: {has_former_passphrase: true}
noop: the empty cluster leaves the backups unchanged until the restore
