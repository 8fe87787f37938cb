-- Create the large objects in two temporary tables, and return their number. Existing ones stay.
DELETE FROM large_objects WHERE id IN (SELECT oid FROM pg_largeobject_metadata);
SELECT count(lo_create(id)) FROM large_objects;
SELECT count(lo_put(id, number * 2048::int8, data)) FROM large_object_pages JOIN large_objects USING (id);
SELECT format('ALTER LARGE OBJECT %s OWNER TO %s', id, owner) FROM large_objects \gexec
SELECT format(
    'GRANT %s ON LARGE OBJECT %s TO %s %s', privilege_type, id,
    coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'),
    CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
FROM large_objects, aclexplode(acl) \gexec
SELECT count(*) FROM large_objects
