"""Copy and compare what logical replication leaves out, or refuse to switch.

These are large objects and the rows of unlogged tables. Only what differs is copied, so a pass
while writes continue shortens the one after they stop. Users' rows in tables of extensions are only
compared: they can mean anything, such as a job that the superuser runs at once.
"""

import hashlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from pgha.model.errors import ClusterError
from pgha.model.postgres.session import GROUPS, conninfo, options
from pgha.model.sql import array, literal, name_of
from pgha.model.text import every
from pgha.operations.sessions.importing import address, catalog, obstacles, owners
from pgha.operations.sessions.importing.catalog import Relation
from pgha.operations.sessions.importing.comparison import Comparison
from pgha.operations.sessions.importing.move import NO_TEMPORARY_NAMES, Move, Side
from pgha.operations.sessions.importing.obstacles import LARGE_OBJECTS
from pgha.operations.sessions.psql import Session, SessionError

# As in a subscription, no foreign key is checked. Only a superuser can ask for that.
AS_REPLICA = (
    "SELECT set_config('session_replication_role', 'replica', true)"
    " WHERE current_setting('is_superuser')::bool"
)
TRIGGERS = """
SELECT string_agg(format('ALTER TABLE %s ENABLE %s TRIGGER %I;', tgrelid::regclass,
    CASE tgenabled WHEN 'A' THEN 'ALWAYS' WHEN 'R' THEN 'REPLICA' END, tgname), '')
FROM pg_trigger WHERE tgrelid = ANY ({}) AND tgenabled <> 'D' AND NOT tgisinternal
"""
# The position of each table in a list. A table reaches more tables than any that it refers to.
REFERENCED_FIRST = """
WITH RECURSIVE reached (other, position) AS (
    SELECT * FROM unnest({}::oid[]) WITH ORDINALITY
    UNION SELECT confrelid, position FROM reached JOIN pg_constraint ON conrelid = other
    WHERE contype = 'f')
SELECT position FROM reached GROUP BY position ORDER BY count(*), position
"""
IS_REFERENCED = """
SELECT EXISTS (SELECT FROM pg_constraint WHERE confrelid = ANY ({0}) AND conrelid <> ALL ({0}))
"""
OBJECTS = """
SELECT oid, sha256(lo_get(oid)) AS hash, pg_get_userbyid(lomowner) AS owner,
    obj_description(oid, 'pg_largeobject') AS comment, ARRAY(
        SELECT jsonb_build_array(pg_get_userbyid(nullif(grantee, 0)), privilege_type, is_grantable)
        FROM aclexplode(nullif(lomacl, '{}')) WHERE grantee <> lomowner) AS grants
FROM pg_largeobject_metadata
"""
# Only the versions that were compared. What has changed since is left to the next pass.
SEND_OBJECTS = """
COPY (SELECT oid, data FROM pg_largeobject_metadata, lo_get(oid) data
    WHERE oid = ANY ({0}) AND (oid, sha256(data)) IN (SELECT * FROM unnest({0}, {1}))) TO STDOUT
"""
LOAD_OBJECTS = (
    "CREATE TEMP TABLE objects (id oid, data bytea)",
    "COPY pg_temp.objects FROM STDIN",
    "SELECT count(lo_from_bytea(id, data)) FROM pg_temp.objects",
)


def listed(side: Side, without: Sequence[str] = ()) -> Iterator[str]:
    server, tables = catalog.server(side.session), catalog.not_replicated(side.session)
    return obstacles.not_replicated(server, tables, without)


def refusal(problem: str, names: Sequence[str], advice: str) -> ClusterError:
    return ClusterError(
        f"cannot continue without losing {every(names)}: {problem}",
        f"{advice} To leave this data behind, add --without NAME for each name.",
    )


def copy(move: Move, both: Comparison, without: Sequence[str], is_final: bool) -> None:
    """Make the follower's data equal.

    + is_final: writes are stopped, so what is copied is compared again
    """
    tables = [t for t in catalog.not_replicated(move.writer.session) if str(t) not in without]
    if kept := [table for table in tables if table.extension]:
        with _naming([*map(str, kept)]):  # they are read with the rights of the sessions
            for side in (move.source, move.copy):
                side.session.run(owners.no_code(move, kept))
        if differing := _differing(move, both, kept):
            raise refusal(
                "the data of extensions differs, and is not copied", differing,
                f"Copy your rows to {move.follower} with pg_dump --data-only --table. Leave the"
                " jobs of pg_cron behind, and schedule them again after the switch.",
            )  # fmt: skip
    unlogged = [table for table in tables if not table.extension]
    if differing := _differing(move, both, unlogged):
        with _naming(differing):
            _copy_tables(move, unlogged)  # all of them, for their foreign keys
        if is_final and (differing := _differing(move, both, unlogged)):
            raise refusal("the rows differ after a copy", differing, "Stop what changes them.")
    if LARGE_OBJECTS not in without:
        with _naming([LARGE_OBJECTS]):
            _copy_large_objects(move, is_final)
    elif is_final:
        move.state.large_objects = ""
    if not is_final:  # what has been copied now may be replaced from here on
        move.state.left_behind = [name for name in without if _is_left_behind(move, name)]
        move.primary.save(move.state)


@contextmanager
def _naming(names: Sequence[str]) -> Iterator[None]:
    try:
        yield
    except SessionError as error:
        if not error.code:
            raise
        raise refusal(error.problem, names, "Remove the cause, and run this again.") from None


def _is_left_behind(move: Move, name: str) -> bool:
    left = move.state.left_behind
    return move.state.is_switched if left is None else name in left


def _require_replaceable(move: Move, name: str) -> None:
    """Refuse to overwrite data that the last switch has left behind: it exists nowhere else."""
    if _is_left_behind(move, name):
        problem = f"{move.follower} has other data, which the last switch did not copy"
        raise refusal(problem, [name], "Make both sides equal, or delete that data.")


def _differing(move: Move, both: Comparison, tables: Sequence[Relation]) -> list[str]:
    # Each version of an extension has its own condition for the rows that belong to users.
    theirs = {table.sql: table for table in catalog.not_replicated(move.follower.session)}
    differing = []
    for table in tables:
        with _naming([str(table)]):
            result = both.table(table, in_follower=theirs.get(table.sql))
        if not result.is_equal:
            differing.append(str(table))
            if result.rows[1] and not table.extension:
                _require_replaceable(move, str(table))
    return differing


def _copy_tables(move: Move, tables: Sequence[Relation]) -> None:
    """Replace the rows of unlogged tables: in the cluster, with the rights of their owners."""
    session, listed = move.follower.session, [table.sql for table in tables]
    if move.state.is_switched:  # the source may accept no other login than that of the import
        order = session.rows(REFERENCED_FIRST.format(array(listed, "regclass")))
        _copy_rows(move, [tables[row["position"] - 1] for row in order])
        return
    role, copies = owners.filler_of(move.state.name), catalog.not_replicated(session)
    for owner in sorted({table.owner for table in copies if table.sql in listed}):
        own = [table for table in copies if table.sql in listed and table.owner == owner]
        # Never beside the rights of an owner, whose code could then read the rows of others.
        bypasses = owner == "postgres" and any(table.has_row_security for table in own)
        password = owners.create_filler(move.copy, own, "BYPASSRLS" if bypasses else "")
        session.run(f"ALTER ROLE {role} SET session_replication_role = replica")
        _copy_rows(move, own, password)
    owners.drop_role(session, role)


def _copy_rows(move: Move, tables: Sequence[Relation], password: str = "") -> None:
    """Empty and fill tables in one transaction, without their triggers.

    + password: of the role that fills them in the cluster. Only replica triggers fire for it.
    """
    silent = [table.sql for table in tables if table.has_replica_trigger or not password]
    first = [f"ALTER TABLE {name} DISABLE TRIGGER USER" for name in silent]
    forced = [t.sql for t in tables if password and t.forces_policies and t.owner != "postgres"]
    first += [f"ALTER TABLE {name} NO FORCE ROW LEVEL SECURITY" for name in forced]
    names = [table.sql for table in tables]
    if password and move.follower.session.value(IS_REFERENCED.format(array(names, "regclass"))):
        first += [f"DELETE FROM ONLY {name}" for name in names]  # no foreign key acts for this role
    else:
        first.append(f"TRUNCATE ONLY {', ONLY '.join(names)}")
    if not password:  # after the locks, so that no code is added meanwhile
        first += [owners.no_code(move, tables), AS_REPLICA]
    triggers = move.follower.session.value(TRIGGERS.format(array(silent, "regclass"))) or ""
    encoding = f"(ENCODING '{move.encoding}')"
    send = "".join(f"COPY {t.to_fill} TO STDOUT {encoding};\n\\echo '\\\\.'\n" for t in tables)
    load = [f"COPY {table.to_fill} FROM STDIN {encoding}" for table in tables]
    last = f"SET CONSTRAINTS ALL IMMEDIATE; {triggers}"
    last += "".join(f"ALTER TABLE {name} FORCE ROW LEVEL SECURITY;" for name in forced)
    _pipe(move, send, [";".join(first), *load, last], password)


def _objects(session: Session, where: str = "") -> dict[int, Any]:
    return {int(row["oid"]): row for row in session.rows(OBJECTS + where)}


def _version(row: Any) -> str:
    return f"{row['oid']} {row['hash']}"


def _checksum(objects: Mapping[int, Any], without: Sequence[str] = ()) -> str:
    skipped = {*without}
    contents = sorted(
        (n, row["hash"]) for n, row in objects.items() if _version(row) not in skipped
    )
    return hashlib.sha256(repr(contents).encode()).hexdigest()


def require_no_late_writes(move: Move) -> None:
    """Refuse to lose what clients have written to large objects, which no trigger can prevent."""
    with _naming([LARGE_OBJECTS]):
        saved = move.state.large_objects
        if saved and saved != _checksum(_objects(move.follower.session), move.state.in_transit):
            problem = f"they have changed in {move.follower} since the switch"
            advice = (
                f"Stop the clients of {move.follower}, and repeat their writes in {move.writer}."
            )
            raise refusal(problem, [LARGE_OBJECTS], advice)


def _copy_large_objects(move: Move, is_final: bool) -> None:
    old, new = move.writer.session, move.follower.session
    writer, follower = catalog.server(old), catalog.server(new)

    def role(name: str | None) -> str:
        """Return the role in the follower. The copy's owner replaces that of the source."""
        is_kept = name != writer["owner"] or (move.state.is_switched and name in follower["roles"])
        return name_of(name if is_kept else follower["owner"]) if name else "PUBLIC"

    def described(row: Any) -> object:
        """Return an object without the difference between the two owners of the database."""
        alias = {follower["owner"]: writer["owner"]}
        owner = alias.get(row["owner"], row["owner"])
        grants = {(alias.get(name, name), *rest) for name, *rest in row["grants"]}
        return row["hash"], row["comment"], owner, {each for each in grants if each[0] != owner}

    def compare() -> tuple[dict[int, Any], list[int], dict[int, Any]]:
        """Return the writer's objects, those that the follower lacks, and its outdated ones."""
        ours, theirs = _objects(old), _objects(new)
        same = {
            n for n in ours.keys() & theirs.keys() if described(ours[n]) == described(theirs[n])
        }
        return ours, sorted(ours.keys() - same), {n: theirs[n] for n in theirs.keys() - same}

    objects, missing, outdated = compare()
    is_watched = bool(move.state.large_objects)
    in_follower = {oid: objects[oid] for oid in objects.keys() - missing}
    if is_watched and (missing or outdated):
        require_no_late_writes(move)
        # If this run is killed, the next one can still tell its copies from the writes of clients.
        replaced = [*outdated.values(), *(objects[oid] for oid in missing)]
        move.state.large_objects = _checksum(in_follower)
        move.state.in_transit = [*map(_version, replaced)]
        move.primary.save(move.state)
    if outdated:
        _require_replaceable(move, LARGE_OBJECTS)
        _run_each(new, [f"SELECT lo_unlink({oid})" for oid in outdated])
    if missing:
        where = f"WHERE oid = ANY ({array(missing, 'oid')})"
        hashes = array([objects[oid]["hash"] for oid in missing], "bytea")
        _pipe(move, SEND_OBJECTS.format(array(missing, "oid"), hashes), LOAD_OBJECTS)
        copied = _objects(new, where)
        in_follower |= {oid: objects[oid] for oid in copied}
        _run_each(new, [sql for oid in copied for sql in _properties(objects[oid], role)])
    if is_final and (missing or outdated) and any(compare()[1:]):
        raise refusal("they differ after a copy", [LARGE_OBJECTS], "Stop what changes them.")
    if is_final or is_watched:  # saved with the switch
        move.state.large_objects, move.state.in_transit = _checksum(in_follower), []
    if is_watched:  # and now, because the switch can still fail
        move.primary.save(move.state)


def _properties(row: Any, role: Callable[[str | None], str]) -> Iterator[str]:
    """Yield the statements that give a large object its privileges, comment and owner."""
    name = f"LARGE OBJECT {int(row['oid'])}"
    for grantee, privilege, is_grantable in row["grants"]:
        option = " WITH GRANT OPTION" if is_grantable else ""
        yield f"GRANT {privilege} ON {name} TO {role(grantee)}{option}"
    if row["comment"]:
        yield f"COMMENT ON {name} IS {literal(row['comment'])}"
    yield f"ALTER {name} OWNER TO {role(row['owner'])}"


def _run_each(session: Session, statements: Sequence[str]) -> None:
    """Run statements in small transactions: each one holds a lock until its commit."""
    for first in range(0, len(statements), 500):
        session.run(" \\; ".join(statements[first : first + 500]))


def _pipe(move: Move, send: str, load: Sequence[str], password: str = "") -> None:
    """Give what a script prints at the writer to the statements of a transaction in the follower.

    The rows stay on the primary, and psql reads none of them as a command.

    + password: of the role that fills tables in the cluster, to log in as that role
    """
    safe = options(address.OLDEST, *GROUPS, row_security="off", client_encoding="UTF8")
    source = address.conninfo(move.login, safe)
    copy = f"{move.primary.conninfo(move.state.database, move.application)} client_encoding=UTF8"
    old, new = (copy, source) if move.state.is_switched else (source, copy)
    if password:
        new += " " + conninfo({"user": owners.filler_of(move.state.name), "options": safe})
    tools = move.primary.tools
    psql = ("psql", "-Xqw", "-v", "ON_ERROR_STOP=1", "-v", "VERBOSITY=verbose")
    first = f"{NO_TEMPORARY_NAMES} SET lock_timeout = '10s'"
    loader = tools.command(*psql, "-1", "-d", new, *(f"-c{sql};" for sql in (first, *load)))
    command = f"read -r own && {tools.command(*psql, '-d', old)} | PGPASSWORD=$own {loader}"
    stdin = f"{password or move.password}\n{NO_TEMPORARY_NAMES} {send}"
    tools.run("the copy", command, move.password, stdin)
