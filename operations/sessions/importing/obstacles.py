"""What prevents an import, and what it does not copy. These functions only decide."""

import shlex
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass

from pgha.model.errors import ClusterError
from pgha.model.settings.databases import RESERVED_ROLES
from pgha.model.sql import name_of
from pgha.model.systems.extensions import KNOWN
from pgha.model.text import count, every, size, some
from pgha.operations.sessions.importing import locales
from pgha.operations.sessions.importing.catalog import Locale, Relation, Role, Server

# One for the changes, and one for each of the two tables that PostgreSQL copies at a time.
NEEDED_SLOTS = 3
NEEDED_WORKERS = 2  # in the cluster: one for the changes, and at least one for the tables
LARGE_OBJECTS = "large-objects"  # their name for --without
OR_DUMP = "Or use --dump."
NO_WAY_BACK = "To switch without a way back, add --no-way-back."


@dataclass(frozen=True)
class Survey:
    """Both sides before an import.

    + cluster: as seen from the database of the copy, or from postgres if that does not exist yet
    + locale: that the copy has, or will get
    + replication_error: why the source refuses a replication connection, "" if it accepts one
    + free_bytes: on the disk of the primary
    + passwords: the roles whose password can be copied
    + without: the tables whose rows a dump may lack
    + not_replicated: the unlogged tables, and the tables and sequences of extensions
    """

    source: Server
    relations: Sequence[Relation]
    roles: Sequence[Role]
    cluster: Server
    locale: Locale
    is_dump: bool
    replication_error: str
    free_bytes: int
    passwords: Sequence[str] = ()
    without: Sequence[str] = ()
    not_replicated: Sequence[Relation] = ()

    def tables(self, condition: Callable[[Relation], object]) -> str:
        return every(str(relation) for relation in self.relations if condition(relation))


def refusals(survey: Survey) -> Iterator[str]:
    """Yield what has to change before the import can start, each with what to do."""
    yield from of_the_schema(survey)
    if survey.source["size"] > survey.free_bytes:
        yield f"The primary has only {size(survey.free_bytes)} free. Enlarge the disks."
    user = survey.source["user"]
    if tables := survey.tables(lambda r: r.is_filtered):
        yield f"Row-level security hides rows of {tables}. Give {user} the attribute BYPASSRLS."
    for name in survey.source["other_imports"]:
        yield (
            f"The source has another import, {name}. End that one, or see"
            ' "Clean up by hand" in docs/moving-in.md.'
        )
    if survey.is_dump:
        yield from (line for line, _ in _unreadable(survey))
        lost = survey.tables(
            lambda r: r.kind == "r" and r.is_unlogged and str(r) not in survey.without
        )
        if lost and survey.source["in_recovery"]:
            yield (
                f"A replica lacks the rows of the unlogged tables {lost}. Connect to its primary,"
                " or add --without NAME for each table."
            )
    else:
        yield from _of_replication(survey)
        yield from of_tables(survey.relations)


def _or_exclude(relations: Iterable[Relation]) -> str:
    schemas = sorted({relation.schema for relation in relations} - {"public"})
    options = " ".join(f"--exclude-schema={shlex.quote(name)}" for name in schemas)
    return f" If they are your provider's, add {options}" if options else ""


def of_the_schema(survey: Survey) -> Iterator[str]:
    """Yield why the schema cannot even be tried."""
    source, cluster = survey.source, survey.cluster
    if hidden := [relation for relation in survey.relations if not relation.is_readable]:
        yield (
            f"{source['user']} cannot read {some(map(str, hidden))}. Grant it SELECT, or use their"
            f" owner.{_or_exclude(hidden)}"
        )
    if source["version"] > cluster["version"]:
        yield (
            f"The source is newer than PostgreSQL {cluster['version']}. Deploy a cluster with"
            f" postgresql_version = {source['version']}."
        )
    for name in source["extensions"]:
        if name not in cluster["available_extensions"]:
            how = (
                'Name it in the "extensions" of this database in postgresql_databases'
                if name in KNOWN
                else "Add its package to postgresql_packages"
            )
            yield (
                f"The cluster lacks the extension {name}. {how} and deploy, or add"
                f" --exclude-extension={shlex.quote(name)}"
            )
    # All databases share these names, and each one reads their bytes in its own encoding.
    foreign = [role["name"] for role in survey.roles if not role["name"].isascii()]
    if foreign and (encoding := survey.locale["encoding"]) != "UTF8":
        yield (
            f"A database in {encoding} cannot use the roles {every(foreign)}. Rename them, or"
            " create an empty database for the copy first, which is in UTF8."
        )
    available = {*map(locales.normalized, cluster["available_collations"])}
    if missing := [c for c in source["collations"] if locales.normalized(c) not in available]:
        yield (
            f"The cluster lacks the collations {every(missing)}."
            ' See "Sort order" in docs/moving-in.md.'
        )


def _unreadable(survey: Survey) -> Iterator[tuple[str, list[str]]]:
    """Yield the other data that the user cannot read, with its names for --without."""
    source = survey.source
    if number := source["unreadable_large_objects"]:
        line = f"{source['user']} cannot read {count(number, 'large object')}. Use their owner."
        yield line, [LARGE_OBJECTS]
    for name in source["unreadable_extensions"]:
        line = (
            f"{source['user']} cannot read all rows of the extension {name}. Use a role that can,"
            f" or add --exclude-extension={shlex.quote(name)}"
        )
        yield line, [str(r) for r in survey.not_replicated if r.extension == name]


def _of_replication(survey: Survey) -> Iterator[str]:
    source = survey.source
    if source["in_recovery"]:
        yield f"The source is a replica. Connect to its primary. {OR_DUMP}"
    if source["wal_level"] != "logical":
        yield f"The source has wal_level = {source['wal_level']}. Set it to logical. {OR_DUMP}"
    if survey.replication_error:
        yield (
            f"The source refuses a replication connection: {survey.replication_error.rstrip('.')}."
            f" Give {source['user']} the attribute REPLICATION, and connect without a pooler."
        )
    if min(source["free_slots"], source["free_senders"]) < NEEDED_SLOTS:
        yield (
            f"The source needs {NEEDED_SLOTS} free replication slots and WAL senders. Raise"
            " max_replication_slots and max_wal_senders."
        )
    if survey.cluster["free_workers"] < NEEDED_WORKERS:
        yield (
            "The cluster has too many subscriptions. Switch another import first, or raise"
            " max_logical_replication_workers and max_worker_processes."
        )
    foreign = [relation for relation in survey.relations if not relation.is_owned]
    owners = {relation.owner for relation in foreign}
    owners |= set() if source["is_owner"] else {source["owner"]}
    if owners:
        yield (
            "Only the owners of the database and its tables can publish them and stop writes. Run"
            f" GRANT {', '.join(map(name_of, sorted(owners)))} TO {name_of(source['user'])}."
            f"{_or_exclude(foreign)}"
        )


def of_tables(relations: Sequence[Relation]) -> Iterator[str]:
    """Yield why tables cannot be published: the application could no longer change their rows."""
    tables = [relation for relation in relations if relation.is_replicated]
    if keyless := [str(table) for table in tables if not table.has_key]:
        yield (
            f"Tables without a key: {every(keyless)}. Add a primary key, or set REPLICA IDENTITY:"
            " USING INDEX, or FULL for a table that is small or only gets inserts."
        )
    if generated := [str(table) for table in tables if table.has_generated_column]:
        yield (
            f"Tables whose key includes a generated column: {every(generated)}. Give them another"
            " primary key, or REPLICA IDENTITY USING INDEX."
        )


def keys(tables: Sequence[Relation]) -> list[str]:
    """Return the statements with which the tables without a key can be published."""
    return [
        f"ALTER TABLE {table.sql} REPLICA IDENTITY"
        f" {f'USING INDEX {name_of(table.unique_index)}' if table.unique_index else 'FULL'};"
        for table in tables
        if table.is_replicated and not table.has_key
    ]


def require_way_back(source: Server, cluster: Server) -> None:
    """Raise ClusterError if the source could subscribe, but would not receive all changes."""
    if cluster["wal_level"] != "logical":
        raise ClusterError(
            "there is no way back, because wal_level is not logical in the cluster",
            f'Add "wal_level": "logical" to postgresql_parameters, and deploy. {NO_WAY_BACK}',
        )
    if not source["can_receive_money"]:
        raise ClusterError(
            "there is no way back, because the source has another format for the type money",
            f"There, run ALTER ROLE {name_of(source['user'])} SET lc_monetary = 'C'. {NO_WAY_BACK}",
        )


def require_known(without: Sequence[str], names: Sequence[str]) -> None:
    if unknown := [name for name in without if name not in names]:
        hint = f"Here, --without takes {every(names) or 'no name'}."
        raise ClusterError(f"cannot leave {unknown[0]} behind", hint)


def not_replicated(
    server: Server, relations: Sequence[Relation], without: Sequence[str] = ()
) -> Iterator[str]:
    """Yield the data that logical replication does not copy."""
    relations = [relation for relation in relations if str(relation) not in without]
    if server["large_objects"] and LARGE_OBJECTS not in without:
        yield f"{count(server['large_objects'], 'large object')} ({LARGE_OBJECTS})."
    if unlogged := [str(r) for r in relations if r.is_unlogged and not r.extension]:
        yield f"The rows of unlogged tables: {every(unlogged)}."
    if kept := [str(r) for r in relations if r.extension]:
        yield f"Your own data in extensions, which is only compared: {every(kept)}."


def differences(survey: Survey) -> Iterator[str]:
    """Yield what is different in the cluster, or needs attention."""
    source = survey.source
    yield from _of_sorting(survey)
    if (encoding := survey.locale["encoding"]) != source["locale"]["encoding"]:
        yield f"Text is converted from {source['locale']['encoding']} to {encoding}."
    yield from _of_roles(survey)
    if source["replication"]:
        yield f"Not created here: {every(source['replication'])}."
    if source["has_tablespaces"]:
        yield "Tablespaces are left out: all tables are in the data directory."
    if not source["is_encrypted"]:
        yield "The connection to the source is not encrypted."
    if survey.is_dump:
        return
    for line, names in _unreadable(survey):
        options = " ".join(f"--without={shlex.quote(name)}" for name in names)
        yield f"The switch will need {options}, because {line}"
    if tables := survey.tables(lambda r: r.is_replicated and r.is_insert_only):
        yield (
            f"An UPDATE or DELETE in these tables would stop the import: {tables}. REPLICA IDENTITY"
            " FULL cannot compare types such as json. Add a primary key, unless they only grow."
        )
    if views := survey.tables(lambda r: r.kind == "m" and r.is_populated):
        yield f"Materialized views are refreshed, and not copied: {views}."
    if tables := survey.tables(lambda r: r.has_replica_trigger):
        yield f"Triggers with ENABLE ALWAYS or REPLICA also fire for copied rows: {tables}."
    if source["event_triggers"]:
        yield (
            f"Event triggers also fire for the import itself: {every(source['event_triggers'])}."
            " Disable those that write to a table, or their tables differ and the switch fails."
        )
    if not source["can_subscribe"]:
        yield (
            f"There may be no way back: {source['user']} is neither a superuser nor a member of"
            " pg_create_subscription (PostgreSQL 16)."
        )


def _of_sorting(survey: Survey) -> Iterator[str]:
    old, new = locales.order(survey.source["locale"]), locales.order(survey.locale)
    if old != new:
        yield f"Text sorts by {old} at the source, and by {new} here, so ORDER BY can differ."
    if not locales.CODE_POINTS.fullmatch(survey.locale["name"]):
        yield (
            "With this sort order, an upgrade of the operating system has to drop and rebuild all"
            " indexes on text. To sort by character codes instead, create the database first: see"
            ' "Sort order" in docs/moving-in.md.'
        )


def _of_roles(survey: Survey) -> Iterator[str]:
    own = [role for role in survey.roles if role["name"] not in RESERVED_ROLES]
    new = [role for role in own if role["name"] not in survey.cluster["roles"]]
    if existing := [role["name"] for role in own if role not in new]:
        yield f"Roles that the cluster has already keep their passwords: {every(existing)}."
    if unknown := [r["name"] for r in new if r["can_login"] and r["name"] not in survey.passwords]:
        yield f"The source reveals no SCRAM password of {every(unknown)}, so none is copied."
    if powerful := [role["name"] for role in new if role["is_superuser"] or role["is_replication"]]:
        yield f"Roles that lose SUPERUSER or REPLICATION: {every(powerful)}."
    used = {survey.source["owner"], *(relation.owner for relation in survey.relations)}
    used |= {role["name"] for role in survey.roles} - {"postgres"}
    if reserved := sorted(used & RESERVED_ROLES):
        yield f"Clients cannot log in as {every(reserved)}: the cluster reserves this for itself."
    if survey.source["owner"] in RESERVED_ROLES:
        yield (
            "The owner in the settings gets the objects, privileges and default privileges of"
            " postgres, but not its groups, its policies or the rights of a superuser."
        )
