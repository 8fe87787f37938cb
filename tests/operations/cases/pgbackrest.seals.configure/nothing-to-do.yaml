host: pgbackrest
facts:
  FilesAndUnits: {paths: desired, units: {pgha-seals.timer: running}, but: {/data/pgbackrest/sealed: {user: root}}}
noop: the backups are sealed
