"""A database whose owner uses all that PostgreSQL allows, and the tasks that run against it."""

import shlex
from pathlib import Path

from pgha.model.sql import name_of

OBJECTS = Path(__file__).with_suffix(".sql").read_text()
FILE = "/var/run/postgresql/tripwires"  # where they note their places
DATABASE, OWNER = 'odd "db\'s" \\ port=1', 'odd "role\'s"  $$ \\ a=b'
TABLE = '"odd ""schema\'s"" \\ a=b"."odd ""table\'s"" \\ a=b"'
# Applications can still work with these.
MILD = {"search_path": "public, pg_catalog"}
HOSTILE = {
    **MILD, "default_transaction_read_only": "on", "statement_timeout": "1", "lock_timeout": "1",
    "idle_in_transaction_session_timeout": "1", "default_transaction_isolation": "serializable",
    "exit_on_error": "on", "standard_conforming_strings": "off", "quote_all_identifiers": "on",
    "array_nulls": "off", "local_preload_libraries": "missing", "client_min_messages": "debug1",
    "datestyle": "German",
}  # fmt: skip

# What an administrator drops when a major upgrade has named it. The other tripwires stay.
BEFORE_UPGRADE = """
DROP FUNCTION IF EXISTS public.trip(text, int), public.same, public.as_text(public.mood),
    public.as_json(public.mood), public.as_text(public.moods), public.as_json(public.moods) CASCADE;
DROP TYPE IF EXISTS public.priced, public.amount CASCADE;
"""


def refused(command: str, code: str) -> str:
    """Return a step that succeeds if a command fails, and names some code."""
    return f'! output=$({command} 2>&1) && echo "$output" && echo "$output" | grep -F {code}'


_SIZES = "SELECT max(pg_total_relation_size(oid)) FROM pg_class"
_ODD = f"--database {shlex.quote(DATABASE)}"
_ACCIDENT = "$(pgha accidents orders | tail -n 1 | grep -oE -e '--before [^ ]+')"
_RESTORE = "$(pgha restore --undo 2>&1 | grep -oE '[0-9]{8}T[0-9]{6}Z')"  # its hint has the name
# What tests/e2e/test_tripwires.py runs, in this order: a task, and its command.
STEPS = [
    ("deploy", refused("pgha deploy -y", "citext")),
    ("deploy", "pgha deploy -y"),  # without that extension
    ("status", "pgha status"),
    ("check", "pgha check"),
    ("drift", "pgha drift || [ $? = 3 ]"),  # the settings cannot name OWNER
    ("top", "pgha top && pgha top --queries"),
    ("psql", f"pgha psql {shlex.quote(DATABASE + ' too')} -c '\\! echo $PSQL_HISTORY' | grep null"),
    ("psql", f"pgha psql app -c '{_SIZES}' -c 'TABLE recent'"),
    ("psql", f"pgha psql --superuser app -c '{_SIZES}'"),
    ("backup", "pgha backup"),
    ("test-backup", "pgha test-backup"),
    ("accidents", "pgha accidents | grep public.orders"),
    ("restore-table", "pgha restore-table orders,events --at latest -y"),
    ("restore-table", f"pgha restore-table {_ODD} --at latest -y"),
    ("restore-table --load", "pgha restore-table orders --database shop --at latest --load -y"),
    ("restore-table --put-back", f"pgha restore-table {_ODD} --at latest --load -y"),
    ("restore-table --put-back",
     f"pgha restore-table orders {_ODD} {_ACCIDENT} --lost-rows --put-back -y"),
    ("restore-table --put-back",
     f"pgha restore-table {shlex.quote(TABLE)} {_ODD} --at latest --put-back -y"),
    ("restore", "pgha restore latest --confirm pgha"),
    ("restore --undo", f"pgha restore --undo {_RESTORE} --confirm pgha"),
    ("import", 'pgha import "$SOURCE" --database "dumped a=b" --dump -y'),
    ("import", 'pgha import "$SOURCE" --database "canceled a=b" -y'),
    ("import --status", "pgha import --status"),
    ("import --cancel", "pgha import --cancel -y"),
    ("import", 'pgha import "$SOURCE" --database "moved a=b" -y'),
    ("import --switch", "pgha import --switch -y"),
    ("import --back", "pgha import --back -y"),
    ("import --switch", "pgha import --switch --no-way-back -y"),
    ("import --finish", "pgha import --finish -y"),
    ("restart", "pgha restart node1 -y"),
    ("upgrade", "pgha upgrade -y"),
    ("upgrade --test", refused("pgha upgrade --major 18 --test", "trip")),
    ("upgrade --test", "pgha upgrade --major 18 --test"),  # after BEFORE_UPGRADE
    ("upgrade --major", "pgha upgrade --major 18 --confirm pgha"),
]  # fmt: skip
_REPLICA = "$(pgha status | awk '/ streaming/ { name = $1 } END { print name }')"
# The same for test_tripwires_members.py, which has three members, and later two sites.
MEMBER_STEPS = [
    ("switchover", "pgha switchover -y"),
    ("switchover --force", "pgha switchover --force -y"),
    ("reinit", f"pgha reinit {_REPLICA} -y"),
    ("reboot", f"pgha reboot {_REPLICA} -y"),
    ("drill", "pgha drill postmaster-killed --confirm paris"),
    ("rotate passwords", "pgha rotate passwords -y"),
    ("rotate passphrase", "pgha rotate passphrase -y"),
    ("rotate certificates", "pgha rotate certificates -y"),
    ("rotate ca", "pgha rotate ca prepare -y && pgha rotate ca replace -y && pgha check"),
    ("failover", "pgha failover --confirm paris"),
    ("remove", "pgha remove node3 -y"),
    ("site switch", "pgha -c ../lyon site switch"),
    ("site promote", "pgha site promote --confirm paris"),
    ("destroy", "pgha destroy --confirm paris"),
]
# The same for test_tripwires_adopted.py, which begins with a standalone server.
ADOPTION_STEPS = [
    ("adopt", "pgha adopt --confirm shop"),
    ("adopt --undo", "pgha adopt --undo --confirm shop"),
    ("adopt", "pgha adopt --confirm shop"),
    ("upgrade --major", "pgha upgrade --major 18 --confirm shop"),
    ("upgrade --undo", "pgha upgrade --undo --confirm shop"),
    ("upgrade --major", "pgha upgrade --major 18 --confirm shop"),
    ("upgrade --keep", "echo postgresql_version = 18 >>group_data/all.py; pgha upgrade --keep -y"),
]
# The other tasks, and why they need no step.
ELSEWHERE = {
    "They open no session": {
        "logs", "why", "history", "positions", "live", "patronictl", "pgbackrest", "password",
        "client-certificate", "export-monitoring", "reconnect", "quarantine",
    },
    "tests/e2e/test_copies.py shows that even a superuser reaches nothing": {"psql --at", "try"},
    "tests/templates/test_restore_script.py runs its script against the tripwires": {"clone"},
}  # fmt: skip


def as_owner(role: str, sql: str) -> str:
    """Return SQL for a session of the superuser that gives up its rights first."""
    return f"SET SESSION AUTHORIZATION {name_of(role)};\n{sql}"


def parameters(database: str, role: str, values: dict[str, str]) -> str:
    """Return the SQL with which an owner sets the parameters of its database."""
    pairs = {**values, "role": name_of(role)}.items()
    return "".join(f"ALTER DATABASE {name_of(database)} SET {n} = {v};\n" for n, v in pairs)


def places(notes: str) -> set[str]:
    """Return the places in the text of FILE."""
    return {line.partition("\t")[0] for line in notes.splitlines()}
