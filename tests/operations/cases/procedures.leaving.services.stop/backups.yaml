host: pgbackrest
arguments:
  parts: [pgbackrest]
facts:
  MatchingPaths: [/etc/systemd/system/pgbackrest-backup@.service, /etc/systemd/system/pgbackrest-backup@full.timer]
  FilesAndUnits:
    paths: none
    units: {pgbackrest-backup@full.timer: running}
commands:
- systemctl disable --now pgbackrest-backup@full.timer
- systemctl stop 'pgbackrest-backup@*.service' 'pgha-restore-table*' 'pgha-load-tables*'
