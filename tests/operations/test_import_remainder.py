"""A switch copies what logical replication leaves out, in both directions, or refuses."""

import pytest

from pgha.model.errors import ClusterError
from pgha.model.sql import name_of
from pgha.operations.sessions.importing import actions, comparison, switch
from tests.operations.test_import_owners import CHECKED, sides, sql  # noqa: F401
from tests.support.local_postgres import needs_postgres
from tests.support.tripwires import OWNER, as_owner

pytestmark = [pytest.mark.slow, needs_postgres]
# Both sides make this table a part of an extension, with one row of its own.
EXTENSION = """
CREATE EXTENSION seg; CREATE TABLE config (id serial, own bool);
INSERT INTO config VALUES ({}, false);
ALTER EXTENSION seg ADD TABLE config; ALTER EXTENSION seg ADD SEQUENCE config_id_seq;
UPDATE pg_extension SET extconfig = '{{config,config_id_seq}}'::regclass[],
    extcondition = '{{WHERE own,""}}' WHERE extname = 'seg';
GRANT ALL ON config, config_id_seq TO admin;
"""
DATA = r"""
CREATE UNLOGGED TABLE "a ""cache" (id int PRIMARY KEY, line text,
    twice int GENERATED ALWAYS AS (id * 2) STORED);
CREATE UNLOGGED TABLE parts (id int REFERENCES "a ""cache");
INSERT INTO "a ""cache" VALUES (1, '\.'), (2, E'ä\n'); INSERT INTO parts VALUES (1);
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';
CREATE TRIGGER refuse BEFORE INSERT ON parts EXECUTE FUNCTION refuse();
SELECT lo_from_bytea(7, 'x'), lo_from_bytea(8, ''); COMMENT ON LARGE OBJECT 7 IS 'it''s';
GRANT SELECT ON LARGE OBJECT 7 TO PUBLIC; GRANT UPDATE ON LARGE OBJECT 7 TO other WITH GRANT OPTION;
"""
CONTENT = """
TABLE "a ""cache"; TABLE parts; SELECT tgenabled FROM pg_trigger WHERE tgname = 'refuse';
SELECT id FROM config WHERE own; SELECT last_value FROM config_id_seq;
SELECT oid, lo_get(oid), lomowner::regrole, obj_description(oid),
    ARRAY(SELECT unnest(lomacl)::text ORDER BY 1)
FROM pg_largeobject_metadata ORDER BY 1
"""


def test_both_directions_copy_everything_but_what_is_named(sides, monkeypatch):  # noqa: F811
    source, target = sides.source, sides.target
    admin = f"CREATE ROLE admin LOGIN REPLICATION PASSWORD 'x' IN ROLE {name_of(OWNER)}"
    sql(source, f"{admin}, pg_create_subscription; {as_owner(OWNER, CHECKED + DATA)}")
    assert sides.begin("admin") == 0
    sql(source, EXTENSION.format(-1) + "INSERT INTO config (own) VALUES (true), (true)")
    sql(target, EXTENSION.format(-2))
    monkeypatch.delattr(comparison, "checksum_on_primary")  # no rows travel for a comparison

    with monkeypatch.context() as patch:
        patch.setattr(switch, "REMAINDER_SECONDS", 0)
        with pytest.raises(ClusterError, match="writes would stop for as long"):
            sides.switch()
    sql(source, "SELECT lo_put(7, 1, 'y'); DELETE FROM parts")
    sides.switch()
    assert sql(target, CONTENT) == sql(source, CONTENT)
    assert sql(target, "SELECT id FROM config WHERE NOT own") == "-2"

    changes = """INSERT INTO "a ""cache" VALUES (3); SELECT lo_unlink(8), lo_from_bytea(9, 'z')"""
    sql(target, f"DELETE FROM config WHERE id = 1; {as_owner(OWNER, changes)}")
    assert actions.move_writes(sides.primary, None, False, True, ["large-objects"]) == 0
    assert sql(source, 'SELECT count(*), lo_get(8) FROM "a ""cache"') == r"3|\x"
    assert sql(source, "SELECT id FROM config WHERE own") == "2"
    with pytest.raises(ClusterError, match="losing large-objects: the cluster has other data"):
        sides.switch()

    for server in (source, target):
        sql(server, "ALTER TABLE parts ADD CHECK (fine(id))")
    sql(source, """INSERT INTO "a ""cache" VALUES (4)""")
    with pytest.raises(ClusterError, match=r"fine\(integer\) would run with more rights"):
        sides.switch()
