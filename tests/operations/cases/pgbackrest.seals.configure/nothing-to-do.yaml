host: pgbackrest
facts:
  FilesAndUnits: {paths: desired, but: {/data/pgbackrest/sealed: {user: root}}}
noop: the backups are sealed
