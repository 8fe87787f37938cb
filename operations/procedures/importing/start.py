"""Start an import, or continue it: list the obstacles, create roles and database, and copy."""

import re
import shlex

import click

from operations.procedures.importing import address, catalog, fence, locales, obstacles, roles
from operations.procedures.importing.move import Move
from operations.procedures.importing.obstacles import Survey
from operations.procedures.importing.session import SessionError
from operations.util.screen import confirm, show, step
from pgha.errors import ClusterError
from pgha.settings.databases import RESERVED_DATABASES, RESERVED_ROLES
from pgha.sql import literal, name_of
from pgha.text import count, size

OLDEST = 12
# The cluster accepts no MD5 passwords.
VERIFIERS = (
    "SELECT jsonb_object_agg(rolname, rolpassword) FROM pg_authid WHERE rolpassword ~ '^SCRAM'"
)

# Some releases, such as 17.12, keep pg_attver among the options of each column, and their pg_dump
# leaves it out. Releases from before that, such as 18.6, dump it and then refuse it. The first line
# skips the rows of tables.
WITHOUT_ATTVER = r"""
/ FROM stdin;$/,/^\\[.]$/b
s/ SET \(pg_attver=[0-9]+\);$/ RESET (pg_attver);/
/ SET \(.*\);$/s/pg_attver=[0-9]+, |, pg_attver=[0-9]+//
"""


def announce(move: Move, is_preview: bool) -> None:
    """Print what a new import copies, and record it if nothing is in its way."""
    state = move.state
    survey = _survey(move)
    tables = [relation for relation in survey.relations if relation.kind == "r"]
    click.echo(
        f"Import of {address.label(state.source)} into the database {state.database} of cluster"
        f" {state.cluster}\n  PostgreSQL {survey.source['release']}, {size(survey.source['size'])},"
        f" {count(len(tables), 'table')}, {count(len(survey.roles), 'role')},"
        f" {'with pg_dump' if state.is_dump else 'by logical replication'}"
    )
    if not state.is_dump:
        lost = obstacles.not_replicated(survey.source, survey.relations)
        show("Not copied, except with --dump:", lost)
    show("Take note:", obstacles.differences(survey))
    refusals = [*obstacles.refusals(survey)]
    show("Change this first:", refusals)
    click.echo()
    if refusals:
        raise ClusterError("cannot import this database yet", "Nothing was changed. See the list.")
    if is_preview:
        click.echo("Nothing prevents this import.")
        return
    confirm("This reads the whole source, whose applications keep running")
    state.new_roles = [r["name"] for r in survey.roles if r["name"] not in survey.cluster["roles"]]
    move.primary.save(state)


def _survey(move: Move) -> Survey:
    """Read both sides, and refuse a source that is too old, or a copy that would overwrite data."""
    state, primary = move.state, move.primary
    if state.database in RESERVED_DATABASES or len(state.database.encode()) > 63:
        raise ClusterError(
            f"a database of the cluster cannot have the name {state.database}",
            "Give the copy another name with --database.",
        )
    _require_source(move)
    exists = primary.has_database(state.database)
    if exists and catalog.objects(move.copy.session):
        raise ClusterError(
            f"the cluster has a database {state.database} already, which is not empty",
            "Give the copy another name with --database, or drop that database.",
        )
    source = catalog.server(move.source.session)
    cluster = catalog.server(move.copy.session if exists else primary.session)
    directory = shlex.quote(primary.cluster.postgresql.data_dir)
    free = primary.tools.run("the cluster", f"df -B1 --output=avail {directory}").split()[-1]
    return Survey(
        source=source,
        relations=catalog.relations(move.source.session),
        roles=catalog.roles(move.source.session),
        cluster=cluster,
        locale=cluster["locale"] if exists else locales.nearest(source["locale"]),
        is_dump=state.is_dump,
        replication_error="" if state.is_dump else _replication_error(move),
        free_bytes=int(free),
    )


def _require_source(move: Move) -> None:
    try:
        version = int(move.source.session.run("SHOW server_version_num")) // 10000
    except SessionError as error:
        raise ClusterError(
            f"could not connect to the source from {move.primary.tools.host}: {error.message}",
            "All database hosts must be able to log in there. pgha asks for the password, or reads"
            " it from PGPASSWORD.",
        ) from None
    if version < OLDEST:
        raise ClusterError(
            f"the source runs PostgreSQL {version}, and an import needs {OLDEST} or newer",
            "Use pg_dump and pg_restore yourself.",
        )


def _replication_error(move: Move) -> str:
    tools, conninfo = (
        move.primary.tools,
        address.conninfo({**move.login, "replication": "database"}),
    )
    try:
        psql = tools.command("psql", "-Xw", "-d", conninfo, "-c", "IDENTIFY_SYSTEM")
        tools.run("the source", psql, move.password)
    except SessionError as error:
        return re.sub(r".*FATAL: |DETAIL: .*", "", error.message).strip()
    return ""


def create_database(move: Move) -> None:
    """Create the roles and the database that are missing, with their privileges and parameters."""
    state, session = move.state, move.primary.session
    with step("create roles and database") as progress:
        source, needed = catalog.server(move.source.session), catalog.roles(move.source.session)
        verifiers = move.source.session.value(VERIFIERS) if source["can_read_passwords"] else None
        existing = catalog.server(session)["roles"]
        session.run_secret(";".join(["SELECT", *roles.create(needed, existing, verifiers or {})]))
        database = name_of(state.database)
        if not move.primary.has_database(state.database):
            owner = "postgres" if source["owner"] in RESERVED_ROLES else source["owner"]
            options = locales.options(locales.nearest(source["locale"]))
            session.run(f"CREATE DATABASE {database} OWNER {name_of(owner)} {options}")
        session.run(";".join(roles.privileges(state.database, source, needed)))
        if not state.is_dump:  # deploys still have to work in it
            exempt = f"ALTER ROLE postgres IN DATABASE {database}"
            session.run(f"{exempt} SET default_transaction_read_only = off")
            session.run(fence.read_only(move.copy))
        durability, skipped = move.primary.cluster.general.durability, []
        for statement, is_safe in roles.parameters(
            state.database, source, needed, state.new_roles, durability
        ):
            if problem := _error_of(move, statement) if is_safe else "not safe in this cluster":
                skipped.append(f"{statement.partition(' = ')[0]}: {problem}")
        progress.detail = count(len(state.new_roles), "new role")
    show("Parameters that are not set:", skipped)


def _error_of(move: Move, statement: str) -> str:
    try:
        move.copy.session.run_secret(statement)  # applications keep keys in parameters
    except SessionError as error:
        if not error.code:
            raise
        return error.message
    return ""


def restore(move: Move, *options: str) -> None:
    """Pipe pg_dump into the copy. It is one transaction, so an interruption leaves nothing.

    + options: of pg_dump
    """
    # A deploy may have created schemas, which the dump would fail to create again. They are empty.
    schemas = move.source.session.value("SELECT jsonb_agg(nspname) FROM pg_namespace")
    move.copy.session.run(
        "SELECT format('DROP SCHEMA %I', nspname) FROM pg_namespace WHERE oid >= 16384"
        f" AND nspname IN ({', '.join(map(literal, schemas))}) AND nspname !~ '^(pg_|public$)'"
        " \\gexec\n"
    )
    tools = move.primary.tools
    dump = tools.command(
        "pg_dump", "-w", "--format=custom", "--compress=0", "--no-tablespaces", "--no-publications",
        "--no-subscriptions", "--no-security-labels", *options, "-d", address.conninfo(move.login),
    )  # fmt: skip
    conninfo = move.primary.conninfo(move.state.database, move.state.name)
    # pg_restore writes the COMMIT only if the dump is complete.
    script = tools.command("pg_restore", "--single-transaction", "--file=-")
    load = tools.command(
        "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=verbose", "-d", conninfo
    )
    pipeline = f"{dump} | {script} | sed -E {shlex.quote(WITHOUT_ATTVER)} | {load} >/dev/null"
    tools.run("could not copy the source", pipeline, move.password)
