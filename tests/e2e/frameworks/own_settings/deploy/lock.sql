BEGIN;
LOCK customers;
SELECT pg_sleep(2);
COMMIT;
