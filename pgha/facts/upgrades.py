"""What PostgreSQL reports before an upgrade, and how far a major upgrade is."""

import json
import shlex
from typing import TypedDict

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.each_database import EachDatabase, unless_empty
from pgha.facts.postgresql import OutdatedExtensions, Query
from pgha.model.procedures.upgrade import trial_report
from pgha.model.procedures.upgrade.major import UNIT, WORK, MajorPlan, UpgradeState
from pgha.model.procedures.upgrade.trial_report import Report


class Transaction(TypedDict):
    """`pid` is that of the session's process."""

    seconds: int
    pid: int
    role: str


class OldestTransaction(Query[Transaction | None]):
    """Return the oldest open transaction of a client, or None if there is none."""

    query = """
SELECT coalesce((
    SELECT json_build_object(
        'seconds', extract(epoch FROM now() - xact_start)::int, 'pid', pid, 'role', usename)
    FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND xact_start IS NOT NULL AND pid <> pg_backend_pid()
    AND (application_name, usename) <> ('pgha-findings', current_user)
    ORDER BY xact_start LIMIT 1), 'null')
"""


class ServerToUpgrade(TypedDict):
    """What a major upgrade has to know of the primary.

    + parameters: the names of those that its files set
    + planner: lines for postgresql.conf, with which a copy chooses the same plans
    + idle_slots: logical slots without a subscriber that reads them
    + replication: the logical slots and subscriptions, in words
    + prepared: the number of prepared transactions
    """

    system: str
    parameters: list[str]
    planner: list[str]
    idle_slots: list[str]
    replication: list[str]
    prepared: int


class UpgradableServer(Query[ServerToUpgrade | None]):
    query = """
SELECT json_build_object(
    'system', (SELECT system_identifier::text FROM pg_control_system()),
    'parameters', (SELECT json_agg(DISTINCT name) FROM pg_file_settings WHERE name NOT LIKE '%.%'),
    'planner', (SELECT coalesce(json_agg(format('%s = %L', name, setting)), '[]') FROM (
        SELECT name, setting FROM pg_settings
        WHERE source <> 'default' AND (category LIKE 'Query Tuning%' OR name IN (
            'work_mem', 'hash_mem_multiplier', 'max_parallel_workers_per_gather',
            'max_connections', 'max_locks_per_transaction'))
        UNION ALL SELECT name, setting FROM pg_file_settings WHERE name = 'search_path') own),
    'idle_slots', (SELECT coalesce(json_agg(slot_name), '[]') FROM pg_replication_slots
                   WHERE slot_type = 'logical' AND NOT active),
    'replication', ARRAY(
        SELECT 'the slot ' || slot_name FROM pg_replication_slots WHERE slot_type = 'logical'
        UNION SELECT 'the subscription ' || subname FROM pg_subscription),
    'prepared', (SELECT count(*) FROM pg_prepared_xacts))
"""


class CostlyStatements(EachDatabase[tuple[float, str, str, str, str]]):
    """Return the statements that took the most time: that time, ID, database, role and text.

    Each database with the extension pg_stat_statements lists those of all databases. Those of
    superusers are left out: their plans could run code of a table's owner.
    """

    query = r"""
SELECT format($$
    SELECT json_build_array(total_exec_time, queryid::text, datname, rolname, query)
    FROM %s.pg_stat_statements JOIN pg_database d ON d.oid = dbid JOIN pg_roles r ON r.oid = userid
    WHERE NOT rolsuper AND rolname NOT IN ('monitoring', 'pgbouncer', 'replicator', 'rewind_user')
    AND query ~* '^(\s|--[^\n]*|/[*].*[*]/|[(])*(select|insert|update|delete|merge|with)\M'
    ORDER BY total_exec_time DESC LIMIT 100$$, extnamespace::regnamespace)
FROM pg_extension WHERE extname = 'pg_stat_statements'
AND EXISTS (SELECT FROM pg_settings WHERE name = 'pg_stat_statements.max') \gexec
"""


class ChangedRows(EachDatabase[tuple[int, str]]):
    """Return how many rows were written, by table, since an upgrade, a failover or a crash."""

    query = """
SELECT json_build_array(n_tup_ins + n_tup_upd + n_tup_del, relname || ' in ' || current_database())
FROM pg_stat_user_tables WHERE n_tup_ins + n_tup_upd + n_tup_del > 0
"""


class SystemCollations(EachDatabase[str]):
    """Return the indexes and partitioned tables whose order comes from the C library or from ICU.

    Another release of these libraries may sort text differently, and rows would not be found.
    """

    query = """
SELECT to_json(relation::regclass || ' in ' || datname)
FROM (SELECT indexrelid, unnest(indcollation) FROM pg_index
      UNION SELECT partrelid, unnest(partcollation) FROM pg_partitioned_table
      UNION SELECT objid, refobjid FROM pg_depend JOIN pg_index ON indexrelid = objid
      WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_collation'::regclass
) AS used (relation, id)
JOIN pg_collation c ON c.oid = id JOIN pg_database ON datname = current_database()
WHERE CASE CASE collprovider WHEN 'd' THEN datlocprovider ELSE collprovider END
    WHEN 'b' THEN false WHEN 'i' THEN true
    ELSE coalesce(collcollate, datcollate) NOT IN ('C', 'POSIX') END
"""


class VersionedObjects(EachDatabase[tuple[str, str]]):
    """Return the kind and name of outdated extensions and of `SystemCollations`, in one visit."""

    query = unless_empty(f"""
SELECT json_build_array('extension', name) FROM ({OutdatedExtensions.query}) AS outdated (name)
UNION ALL SELECT json_build_array('index', name) FROM ({SystemCollations.query}) AS sorted (name)
""")  # noqa: S608  # only constants


LINKED_WAL = "has its WAL in another directory, but postgresql_wal_dir is not set"
_PROGRESS = f"""
echo "plan $(cat {WORK}/plan 2>/dev/null)"
echo "state $(cat {WORK}/state 2>/dev/null)"
echo "undo $(ls {WORK}/undo 2>/dev/null)"
sed 's/^/code /' {WORK}/code 2>/dev/null
echo "unit $(systemctl is-active {UNIT} 2>/dev/null)"
echo "patroni $(systemctl is-active patroni 2>/dev/null)"
echo "version $(as_owner cat $data/PG_VERSION 2>/dev/null)"
if as_owner mountpoint -q $data 2>/dev/null || as_owner test -L $data; then
  echo obstacle is a mount point or a link
elif [ -n "$(as_owner ls -A $data/pg_tblspc/ 2>/dev/null)" ]; then echo obstacle has tablespaces
elif as_owner test -L $data/pg_wal; then echo obstacle {LINKED_WAL}
elif as_owner mountpoint -q $data/pg_wal 2>/dev/null; then echo obstacle has a mount point as pg_wal
fi
""".strip()


class MajorProgress(Fact[UpgradeState | None]):
    @override
    def command(self, data_dir: str) -> StringCommand:
        return StringCommand(f"{AS_OWNER}data={shlex.quote(data_dir)}; {_PROGRESS}")

    @override
    def process(self, output: list[str]) -> UpgradeState:
        values = dict(line.partition(" ")[::2] for line in output)
        return UpgradeState(
            plan=MajorPlan(**json.loads(values["plan"])) if values["plan"] else None,
            state=values["state"],
            is_undo=values["undo"] != "",
            is_running=values["unit"] in ("active", "activating"),
            has_patroni=values["patroni"] in ("active", "activating"),
            version=int(values["version"] or 0),
            obstacle=values.get("obstacle", ""),
            code=tuple(json.loads(line[5:]) for line in output if line.startswith("code ")),
        )


class UpgradeReport(Fact[Report | None]):
    """Return the result of the last upgrade test, or None if there is none."""

    @override
    def command(self, path: str) -> StringCommand:
        return StringCommand(f"{AS_OWNER}as_owner cat", QuoteString(path), "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> Report:
        return trial_report.parse(output)
