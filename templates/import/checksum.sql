-- Count and hash the rows of a table on its server. Planning this runs code in the table's indexes and
-- statistics, so a function of its owner does that: in there, PostgreSQL refuses to change the role. The view
-- reads with the rights of this session, past forced policies. No other session sees these objects, and
-- the rollback also undoes what the code has set or left. `\;` saves the round trips.
BEGIN \; CREATE SCHEMA {place} \; GRANT ALL ON SCHEMA {place} TO PUBLIC \;
CREATE VIEW {place}.sums AS {query} \; GRANT SELECT ON {place}.sums TO PUBLIC \;
CREATE FUNCTION {place}.read() RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER
    AS 'BEGIN RETURN (TABLE {place}.sums); END';
SELECT concat('ALTER FUNCTION {place}.read OWNER TO ',
              (SELECT relowner::regrole FROM pg_class WHERE oid = {table}::regclass)) \gexec
SET TRANSACTION READ ONLY \; SELECT {place}.read() \; ROLLBACK
