# Otherwise its directory would be created on the system disk, and filled by a new backup.
host: pgbackrest
facts:
  FilesAndUnits:
    paths: desired
    but: {/data/pgbackrest: {user: root}}
    units: {pgbackrest-backup@full.timer: running, pgbackrest-backup@diff.timer: running}
refuses:
- the repository /data/pgbackrest on pgbackrest is missing
- add --data new_repository=yes
