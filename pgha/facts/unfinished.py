"""What the procedures have left unfinished. Each keeps its state where it survives their faults."""

import json
import shlex

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.membership import LEAVING
from pgha.facts.services import StartingUnits
from pgha.facts.upgrades import MajorProgress
from pgha.model.postgres import session
from pgha.model.procedures.adopt import NOT_ADOPTED
from pgha.model.procedures.states import Work
from pgha.model.procedures.upgrade.major import WORK, UpgradeState
from pgha.model.sql import literal
from pgha.model.tls import CA_FILE

BACKUP_UNITS = "pgbackrest-backup*"
IMPORTS = "pgha_import.imports"
# After each error, a subscription starts a new process. So one that has only just started
# does not show that it works.
_OPEN_IMPORTS = """
WITH steady AS (SELECT pid FROM pg_stat_activity WHERE backend_start < now() - interval '3 s')
SELECT json_build_array(database, NOT pg_is_in_recovery() AND CASE
    WHEN (state->'is_switched')::bool THEN (state->'has_way_back')::bool AND NOT EXISTS (
        SELECT FROM pg_replication_slots WHERE slot_name = state->>'name' AND active)
    ELSE EXISTS (
        SELECT FROM pg_stat_subscription JOIN pg_stat_subscription_stats USING (subid, subname)
        WHERE subname = state->>'name' AND relid IS NULL
        AND (pid IS NULL OR apply_error_count > 0 AND pid NOT IN (TABLE steady))) END)
FROM {} WHERE state->>'cluster' = {}
"""


class Unfinished(Fact[Work | None]):
    @override
    def command(self, data_dir: str) -> StringCommand:
        plan = shlex.quote(f"{data_dir}.restore/plan")
        return StringCommand(
            f"{AS_OWNER}printf 'restore %s\\n' \"$(as_owner cat {plan} 2>/dev/null)\";"
            f" echo adopting $(ls {NOT_ADOPTED} 2>/dev/null);"
            f" echo leaving $(cut -d ' ' -f 2 {LEAVING} 2>/dev/null);"
            f" echo cas $(grep -c BEGIN {CA_FILE} 2>/dev/null);"
            " echo backups $(", StartingUnits().command(BACKUP_UNITS), "| cut -d ' ' -f 1);"
            f" if [ -e {WORK}/plan ]; then", MajorProgress().command(data_dir), "; fi",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Work:
        restore, adopting, leaving, cas, backups = (line.partition(" ")[2] for line in output[:5])
        upgrade = MajorProgress().process(output[5:]) if output[5:] else UpgradeState()
        return Work(
            json.loads(restore or "{}"), upgrade, bool(adopting), leaving.split(), int(cas or 0),
            tuple(backups.split()),
        )  # fmt: skip


class OpenImports(Fact[dict[str, bool]]):
    """Return the databases that are being imported, and whether the replication of each is stuck.

    Only the primary can tell that. There are none if PostgreSQL does not answer.
    """

    default = dict

    @override
    def command(self, cluster: str, port: int) -> StringCommand:
        query = " ".join(_OPEN_IMPORTS.format(IMPORTS, literal(cluster)).split())
        script = f"SELECT {literal(query)} WHERE to_regclass('{IMPORTS}') IS NOT NULL \\gexec"
        return StringCommand(
            f"cd / && printf '%s\\n' {shlex.quote(script)} | timeout 2"
            f" {session.psql('psql', port)} 2>/dev/null || true"
        )

    @override
    def process(self, output: list[str]) -> dict[str, bool]:
        return dict(map(json.loads, output))
