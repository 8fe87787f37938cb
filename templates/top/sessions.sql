-- The sessions that are not idle: those that block others first, then the oldest transactions.
WITH session AS (
    SELECT *, CASE WHEN wait_event_type = 'Lock' THEN pg_blocking_pids(pid) END AS blockers
    FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()),
blocker AS (SELECT DISTINCT unnest(blockers) FROM session)
SELECT pid, usename AS role, datname AS database, state,
       date_trunc('second', now() - xact_start) AS age, wait_event_type || ':' || wait_event AS wait,
       array_to_string(blockers[:3], ',') AS "blocked by",
       left(regexp_replace(query, '\s+', ' ', 'g'), :width) AS query
FROM session WHERE state <> 'idle' OR pid IN (TABLE blocker)
ORDER BY blockers IS NULL AND pid IN (TABLE blocker) DESC, xact_start;
