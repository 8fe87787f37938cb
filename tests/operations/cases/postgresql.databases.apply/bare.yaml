facts:
  ServerObjects: bare
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - |-
    SET log_statement = 'none';
    SET log_min_duration_statement = -1;
    SET log_min_duration_sample = -1;
    SET log_transaction_sample_rate = 0;
    SET log_duration = off;
    SET log_min_error_statement = 'panic';
    SET pg_stat_statements.track = 'none';
    DO $$BEGIN IF current_setting('cluster_name') <> 'pgha' THEN RAISE 'the PostgreSQL on this host does not belong to cluster pgha'; END IF; END$$;
    CREATE ROLE "app" LOGIN PASSWORD 'SCRAM-SHA-256$4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==$
  - |-
    CREATE DATABASE "app" OWNER "app";
    REVOKE CONNECT ON DATABASE "app" FROM PUBLIC;
logs:
- CREATE ROLE "app" LOGIN PASSWORD '…';
