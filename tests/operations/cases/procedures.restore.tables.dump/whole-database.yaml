host: pgbackrest
arguments: {request: {tables: [], database: shop}, recovery: {backups: [b, a]}}
facts:
  LastRun: succeeded
commands:
- >-
  systemctl reset-failed pgha-restore-table 2>/dev/null; systemd-run --quiet --no-block --unit pgha-restore-table --uid postgres --gid postgres --nice 19 --property ExecStopPost='/usr/local/bin/pgha-restore-test clean' /usr/local/bin/pgha-keep-reserve /data/pgha-restore-test /usr/local/bin/pgha-restore-test dump /data/pgha-restore-test/dumps/app-20260301_130000.dump shop restored_20260301_130000 '' 'recovery_target_timeline = '"'"'3'"'"'' 104857600 b a
