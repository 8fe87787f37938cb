"""Clusters that back up to a bucket."""

import json
import shutil
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

import yaml

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.sites import Site
from tests.e2e.support.stores import Store
from tests.testbed.hosts import STATE

SPARE = "pgbackrest"  # the testbed's fourth host


class BucketCluster(Site):
    """A cluster of database hosts only. The last one also runs HAProxy."""

    def __init__(self, folder: str, nodes: Sequence[str]) -> None:
        super().__init__(STATE / bed.NAME / folder, nodes, "")
        self.hosts = self.nodes

    def begin(self, store: Store, **groups: str) -> None:
        """Write a new folder, with the keys of the store."""
        shutil.rmtree(self.path, ignore_errors=True)
        self.create(f"cluster_name = '{self.name}'\npgbackrest_bucket = {store.settings}")
        self.configure(pgbackrest_unprotected=[] if store.has_versions else ["main"])
        self.set("haproxy_check_ms = 5000")  # these tests have no clients
        self.describe(self.nodes, haproxy="_nodes[-1:]", **groups)
        self.add_keys("main", store.keys)

    def secrets(self) -> dict[str, Any]:
        file = self.path / "secrets.yml"
        return yaml.safe_load(file.read_text()) if file.exists() else {}

    def add_keys(self, name: str, keys: Mapping[str, str]) -> None:
        secrets, file = self.secrets(), self.path / "secrets.yml"
        secrets.setdefault("repositories", {})[name] = keys
        file.touch(0o600)
        file.write_text(yaml.safe_dump(secrets))

    def replicas(self) -> list[str]:
        return [node for node in self.nodes if node != self.leader()]

    def query(self, text: str) -> str:
        return bed.sql(self.leader(), f"\\c app\n{text}")

    def pgbackrest(self, arguments: str) -> str:
        command = f"pgbackrest --stanza={self.name} {arguments}"
        return bed.on(self.leader(), command, user="postgres", timeout=deadlines.INSTALL)

    def backups(self) -> list[str]:
        (stanza,) = json.loads(self.pgbackrest("--output=json info"))
        return [backup["label"] for backup in stanza["backup"]]

    def note(self, text: str) -> str:
        """Make a text the newest note, end its WAL segment, and return a time after its commit."""
        return self.query(
            "SET ROLE app; CREATE TABLE IF NOT EXISTS notes (id serial PRIMARY KEY, note text);"
            f" INSERT INTO notes (note) VALUES ('{text}'); RESET ROLE; SELECT now();"
            " SELECT pg_current_xact_id(); SELECT pg_switch_wal();"
        ).splitlines()[0]

    def last_note(self) -> str:
        return self.query("SELECT note FROM notes ORDER BY id DESC LIMIT 1")

    def wait_archived(self, *nodes: str) -> None:
        """Wait until no WAL waits on these members; by default, on all."""
        names = nodes or self.nodes
        bed.wait_until("all WAL archived", lambda: not any(map(backlog, names)), deadlines.REJOIN)

    def intrude(self, store: Store, *kinds: str) -> str:
        """Delete backups with a member's keys, and return a time before that."""
        self.wait_archived()
        second = int(time.time()) + 1
        bed.wait_until("the next second", lambda: time.time() > second + 1, deadlines.COMMAND)
        for kind in kinds:
            self.pgbackrest(f"--recurse repo-rm {kind}/{self.name}")
        assert "<Key>" not in store.request(f"?list-type=2&prefix=pgha%2Fbackup%2F{self.name}%2F")
        return datetime.fromtimestamp(second, UTC).isoformat()

    def restore(self, target: str, options: str = "") -> str:
        return self.run(f"pgha restore '{target}' --confirm {self.name} {options}")


def backlog(node: str) -> int:
    return bed.on(node, "ls /data/pgdata/pg_wal/archive_status").count(".ready")


def replace_hosts(store: Store, *names: str) -> None:
    bed.docker("rm", "-fv", *map(bed.container, names))
    bed.up()
    store.start()
