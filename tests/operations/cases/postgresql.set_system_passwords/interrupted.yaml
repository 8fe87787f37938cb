facts:
  StoredVerifiers: {in_recovery: false, roles: {postgres: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "569c0f45435388dc749ad69c0630e26d02fd13f061edb1a8ffc1b690c275421b"], replicator: ["4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==", "0a"], rewind_user: [null, null]}}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin: |-
    SET log_statement = 'none';
    SET log_min_duration_statement = -1;
    SET log_min_duration_sample = -1;
    SET log_transaction_sample_rate = 0;
    SET log_duration = off;
    SET log_min_error_statement = 'panic';
    SET pg_stat_statements.track = 'none';
    DO $$BEGIN IF current_setting('cluster_name') <> 'pgha' THEN RAISE 'the PostgreSQL on this host does not belong to cluster pgha'; END IF; END$$;
    SET synchronous_commit = local;
    ALTER ROLE "replicator" PASSWORD 'SCRAM-SHA-256$4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==$8E2h8TV2kkobnHQdArofykVCcOiGXYaMUiTiq16+EnM=:S6dS1cwcTrFCn2vti2chn2F58rTVhicFlnGj+RDq4YM=';
    ALTER ROLE "rewind_user" PASSWORD 'SCRAM-SHA-256$4096:c3Nzc3Nzc3Nzc3Nzc3Nzcw==$QVi9uqPOl2Uh+Bv+PJx+E9cPgZ2BtZIQvoK3n736bHg=:itVbl3RRPmueDmY8YQdCODo8B0Zpg9mPKWjVVCuyENw=';
