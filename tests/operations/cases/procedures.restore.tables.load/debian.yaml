host: pgbackrest
platform: debian
facts:
  LastRun: succeeded
commands:
- command: >-
    systemctl reset-failed pgha-load-tables 2>/dev/null; rm -f /run/pgha-load-tables.password && mkfifo -m 600 /run/pgha-load-tables.password && chown postgres /run/pgha-load-tables.password && systemd-run --quiet --no-block --unit pgha-load-tables --uid postgres --gid postgres '--setenv=PGOPTIONS=-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0 -c idle_session_timeout=0 -c idle_in_transaction_session_timeout=0 -c exit_on_error=off -c default_transaction_isolation=read\ committed -c local_preload_libraries=' sh -c 'IFS= read -r PGPASSWORD <"$0" && export PGPASSWORD && exec "$@"' /run/pgha-load-tables.password /usr/lib/postgresql/18/bin/pg_restore --single-transaction --exit-on-error --no-owner --no-privileges -d 'host=10.0.0.11,10.0.0.12,10.0.0.13 port=5432,5432,5432 target_session_attrs=read-write dbname=app user=app sslmode=verify-full sslrootcert=/etc/pgha/ca.crt' /data/pgha-restore-test/dumps/app-20260301_130000.dump && timeout 60 sh -c 'cat >"$0"' /run/pgha-load-tables.password && rm -f /run/pgha-load-tables.password
  stdin: |
    applicationPass5
