"""The product's search and undo against a real server.

Copies of the database live, which keep all OIDs and row versions, take the place of restores.
"""

import csv
from contextlib import closing, contextmanager, redirect_stdout
from io import StringIO
from itertools import count
from types import SimpleNamespace
from typing import Any, cast

from pgha.facts.catalog import CatalogRows
from pgha.model.procedures.restore.targets import Target
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.sessions.psql import Tools
from pgha.operations.sessions.put_back import rows, tables
from tests.support import wal_search

# The product disarms the functions in a copy. Here, copies are used again.
FUNCTIONS = "CREATE TEMP TABLE functions AS SELECT * FROM pg_proc WHERE oid > 16383"
REARM = """UPDATE pg_proc p SET (provolatile, prolang, prosrc, prosqlbody) =
(f.provolatile, f.prolang, f.prosrc, f.prosqlbody) FROM functions f
WHERE f.oid = p.oid AND f.prosrc <> p.prosrc"""


class Scene:
    """A server with the database live, and its copies before, after and later."""

    def __init__(self, server):
        self.server, self._segment, self._stamps = server, "", count()
        self.after, self.warnings = "after", list[str]()
        self.options = SimpleNamespace(anyway=None)

    def sql(self, script, database="live"):
        return self.server.sql(script, database=database)

    def copy(self, source, name):
        self.server.sql(
            f"DROP DATABASE IF EXISTS {name} (FORCE);"
            f" CREATE DATABASE {name} TEMPLATE {source} STRATEGY file_copy"
        )

    def forget_wal(self):
        self._segment = self.sql(f"{wal_search.SWITCH} CHECKPOINT", "postgres")

    def happen(self, setup, accident, later="", crashes=False):
        """Run three scripts, copy the database after each, and return what the accident prints."""
        self.copy("template1", "live")
        self.sql(f"{setup}; ANALYZE")
        self.copy("live", "before")
        self.forget_wal()
        output = self.sql(accident)
        self.copy("live", "after")
        if crashes:  # in the middle of a record that is larger than the buffers
            self.sql("SELECT pg_logical_emit_message(false, '', repeat('x', 200000))")
            self.server.crash()
        self.sql(later)
        self.copy("live", "later")
        return output

    def search(self):
        catalog, last = self.sql(CatalogRows.query), self.sql(wal_search.SWITCH)
        result = wal_search.search(self.server.home, catalog, self._segment, last)
        assert not result["gaps"]
        return result["accidents"]

    @contextmanager
    def database(self, name):
        server = self.server
        opened = Database(Tools("here", str(server.bin)), name, str(server.home), server.port, name)
        with closing(opened.session):
            yield opened

    @contextmanager
    def lent(self, name):
        with self.database(name) as copy, self.database(name) as saved:
            saved.session.run(FUNCTIONS)
            try:
                yield copy
            finally:
                saved.session.run(REARM)

    def restored(self, _, target, *__):
        return self.lent("before" if target.kind == "before" else self.after)

    def lost_rows(self, *names):
        """Put rows back, and return their states by table and key."""
        file = self.server.home / "keys.csv"
        self.warnings.clear()
        with self.database("live") as live:
            rows.undo(cast(Any, None), live, Target("before", "", lsn=1), names, True, file)
        lines = csv.DictReader(file.read_text().splitlines())
        return {(line["table"].split(".")[1], line["key"]): line["state"] for line in lines}

    def put_back(self, *names):
        """Put tables back, and return the part of the report with what was not done."""
        report = StringIO()
        with (
            self.lent("before") as copy,
            self.database("live") as live,
            redirect_stdout(report),
        ):
            tables.put_back(copy, live, names, f"{next(self._stamps):08}_0")
        return " ".join(report.getvalue().partition("Not brought back as it was:")[2].split())
