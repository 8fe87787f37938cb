-- The queries that have taken the most time, or the one with the ID :id.
SELECT NOT EXISTS (SELECT FROM pg_settings WHERE name = 'pg_stat_statements.max') AS is_unloaded,
       count(*) = 0 AS is_missing, min(extnamespace::regnamespace::text) AS schema,
       bool_or(extversion ~ '^1[.][0-9]$') AS is_old, :'id' = '' AS is_list
FROM pg_extension WHERE extname = 'pg_stat_statements' \gset
\if :is_missing
    \echo missing
\elif :is_unloaded
    \echo unloaded
\elif :is_old
    \echo old
\elif :is_list
    SELECT 'Since ' || date_trunc('second', stats_reset) AS title
    FROM :schema.pg_stat_statements_info \gset
    \pset title :title
    SELECT queryid AS "query ID", datname AS database, round(total_exec_time::numeric / 1000, 1) AS "total s",
           calls, round(mean_exec_time::numeric, 2) AS "mean ms",
           left(regexp_replace(query, '\s+', ' ', 'g'), :width) AS query
    FROM :schema.pg_stat_statements JOIN pg_database d ON d.oid = dbid
    WHERE pg_get_userbyid(userid) <> 'monitoring' ORDER BY total_exec_time DESC LIMIT 15;
\else
    SELECT EXISTS (SELECT FROM :schema.pg_stat_statements(false) WHERE queryid::text = :'id') AS is_known \gset
    \if :is_known
        -- PostgreSQL 17 has added stats_since, and renamed the times of I/O.
        SELECT datname AS database, pg_get_userbyid(userid) AS role,
               date_trunc('second', coalesce((to_jsonb(s) ->> 'stats_since')::timestamptz, stats_reset)) AS since,
               calls, rows, round(total_exec_time::numeric / 1000, 1) AS "total s",
               (SELECT round(sum(value::numeric) / 1000, 1) FROM jsonb_each_text(to_jsonb(s))
                WHERE key ~ 'blk_(read|write)_time') AS "I/O s",
               round(mean_exec_time::numeric, 2) AS "mean ms", round(max_exec_time::numeric, 2) AS "max ms",
               shared_blks_hit AS "blocks cached", shared_blks_read AS "blocks read",
               temp_blks_written AS "blocks spilled", pg_size_pretty(wal_bytes) AS "WAL", query
        FROM :schema.pg_stat_statements s LEFT JOIN pg_database d ON d.oid = dbid, :schema.pg_stat_statements_info
        WHERE queryid::text = :'id' ORDER BY total_exec_time DESC \gx
    \else
        \echo unknown
    \endif
\endif
