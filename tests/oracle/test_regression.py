"""Each table of PostgreSQL's regression database returns exactly, or the result says why not.

--tables is a regular expression for their names. `make test-oracle` takes all.
"""

import os
import re
from collections import Counter
from functools import cache

import pytest

from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.accidents import concerns
from pgha.model.sql import literal
from pgha.operations.sessions.put_back import definitions
from tests.oracle import regression
from tests.support.local_postgres import needs_postgres

PATTERN = os.environ.get("PGHA_TABLES", "")
pytestmark = [
    needs_postgres,
    pytest.mark.skipif(not PATTERN, reason="only make test-oracle runs this, with --tables"),
]
TABLES = f"""SET search_path = ''; SELECT oid::regclass FROM pg_class c
WHERE relkind IN ('r', 'p') AND oid > 16383 AND relname ~ {literal(PATTERN)} AND {{}} ORDER BY 1"""
HAS_KEY = "EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)"
# As JSON, since pg_dump creates the columns of a child table in another order.
ROWS = r"""SET search_path = ''; SELECT format('SELECT %L, count(*),'
    ' sum(hashtext(to_jsonb(pgha_row.*)::text)) FROM ONLY %1$s pgha_row', oid::regclass)
FROM pg_class WHERE relkind = 'r' AND oid > 16383 AND ({}) \gexec
"""


@pytest.fixture(scope="module")
def database(scene):
    regression.build(scene.server)
    scene.sql("VACUUM ANALYZE", "regression")


@pytest.fixture(autouse=True)
def copies(scene, database, monkeypatch):
    """The copy does not change, so its schema is dumped only once."""
    scene.after = "live"
    for name in ("before", "live"):
        scene.copy("regression", name)
    scene.forget_wal()
    monkeypatch.setattr(definitions, "_output", cache(definitions._output))


def rows(scene, condition="true"):
    return Counter(scene.sql(ROWS.format(condition)).splitlines())


def schema(scene):
    """Return the definition of each object. The order of its lines may differ."""
    dump = re.sub(r"(?m)^\\.*", "", scene.server.run("pg_dump", "--schema-only", "live"))
    parts = (part.replace(",\n", "\n").splitlines() for part in dump.split("\n-- Name: "))
    return Counter(" ".join([title, *sorted(filter(None, lines))]) for title, *lines in parts)


def test_dropped_tables(scene):
    definition, contents = schema(scene), rows(scene)
    results, wrong, xids = Counter[str](), [], {}
    for name in scene.sql(TABLES.format("true")).splitlines():
        drop = f"BEGIN; DROP TABLE {name} CASCADE; SELECT pg_current_xact_id(); COMMIT"
        xids[name] = xid = int(scene.sql(drop))
        try:
            report = scene.put_back(name)
            result = "reported" if report else "exact"
        except ClusterError as error:
            report, result = error.problem, "refused"
        if result != "refused":
            now = definition if report else schema(scene)
            changed = rows(scene, f"xmin::text::int8 > {xid}") - contents
            if differences := (definition - now) + (now - definition) + changed:
                report, result = "\n    ".join(differences), "wrong"
                wrong.append(name)
        if report:
            print(f"{result}: {name}: {report}", flush=True)
            scene.copy("regression", "live")
        results[result] += 1
    print(dict(results))
    listed = scene.search()
    for name, xid in xids.items():
        if not any(e["xid"] == xid and concerns(e, [name.partition(".")[2]], None) for e in listed):
            wrong.append(f"the search has missed {name}")
    assert (wrong, results["exact"] > 0.9 * results.total()) == ([], True)


def test_truncated_tables(scene):
    contents, results = rows(scene), Counter[str]()
    for name in scene.sql(TABLES.format(HAS_KEY)).splitlines():
        xid = scene.sql(f"BEGIN; TRUNCATE {name} CASCADE; SELECT pg_current_xact_id(); COMMIT")
        is_changed = f"xmin::text::int8 >= {xid}"
        emptied = [line.partition("|")[0] for line in rows(scene, is_changed) - contents]
        scene.sql("DROP SCHEMA IF EXISTS pgha_lost_rows CASCADE", "before")
        try:
            states = {*scene.lost_rows(name, *emptied).values()}
            report = ", ".join(state for state in states if "put back" not in state)
            result = "reported" if report else "exact"
        except ClusterError as error:
            report, result = error.problem, "refused"
        if not report and (differences := rows(scene, is_changed) - contents):
            report, result = " ".join([*scene.warnings, *differences]), "wrong"
            result = "reported" if "may have changed" in report else result
        if report:
            print(f"{result}: {name}: {report}", flush=True)
            scene.copy("regression", "live")
        results[result] += 1
    print(dict(results))
    assert (results["wrong"], results["exact"] > 0.8 * results.total()) == (0, True)
