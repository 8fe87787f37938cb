host: pgbackrest
facts:
  LastRun: succeeded
commands:
- >-
  systemctl reset-failed pgha-restore-table 2>/dev/null; systemd-run --quiet --no-block --unit pgha-restore-table --uid postgres --gid postgres --nice 19 --property ExecStopPost='/usr/local/bin/pgha-restore-test clean' /usr/local/bin/pgha-keep-reserve /data/pgha-restore-test /usr/local/bin/pgha-restore-test dump /data/pgha-restore-test/dumps/app-20260301_130000.dump app restored_20260301_130000 'public.orders items' 'recovery_target_timeline = '"'"'3'"'"'' 104857600 20260301-010000F
logs:
- this may take long
