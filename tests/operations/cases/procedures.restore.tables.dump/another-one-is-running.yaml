host: pgbackrest
facts:
  LastRun: running
refuses:
- another restore of tables is running on pgbackrest
- Its dump will be in /data/pgha-restore-test/dumps.
