"""PgBouncer: transaction pooling on every HAProxy host, without a password in any of its files.

Clients log in with SCRAM. PgBouncer reads their verifiers from PostgreSQL as the role pgbouncer,
which has no password and logs in with a client certificate. It then logs in to PostgreSQL as the
client, with the SCRAM keys of the client's own login.
"""

import shlex
from collections.abc import Sequence

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.packages import HeldPackages, PackageUpdates
from pgha.facts.pgbouncer import PAUSE_UNIT
from pgha.facts.postgresql import SERVICE, Access, PoolerAccess
from pgha.model.cluster import Node
from pgha.model.postgres import pools
from pgha.model.secrets import scram
from pgha.model.settings.databases import READS
from pgha.model.sql import name_of
from pgha.model.systems.versions import Feature
from pgha.model.tls import ServiceIdentity
from pgha.operations import Commands, operation, packages, postgresql, run
from pgha.operations.packages import updates
from pgha.operations.util import files, services
from pgha.operations.util.files import File
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run

UNIT, USER, PACKAGE = "pgbouncer.service", "pgbouncer", "pgbouncer"
UNITS = "/etc/systemd/system"
CONFIG, DROP_IN = pools.CONFIG, f"{UNITS}/{UNIT}.d/pgha.conf"
SOCKET_DIR, AUTH_FILE = "/run/pgbouncer", "/etc/pgbouncer/pgha-users.txt"
PAUSE_SCRIPT = "/usr/local/bin/pgha-pause-pools"
WAIT_SCRIPT = "/usr/local/bin/pgha-wait-for-logins"
LEND_SCRIPT, LEND_UNIT = "/usr/local/bin/pgha-lend-pools", "pgha-lend-pools.service"
RELEASED_SCRIPT = "/usr/local/bin/pgha-renew-pools"  # pgha-unfreeze has run it up to version 0.6
# The option of psql before RECONNECT and PAUSE. psql goes on if an older version left no script.
AFTER_LOGINS = rf"-c '\! {WAIT_SCRIPT}'"
# A pause waits this long for open transactions, and then this long for another primary.
DRAIN_SECONDS, PAUSE_SECONDS = 10, 30
# On an overloaded host, psql alone needs seconds to start. If it is ended, the pools stay paused.
RESUME_SECONDS = 120
# Only for roles that applications log in as, never for one of the cluster's own. All others get
# a verifier that no password matches: PgBouncer treats NULL as the password "md5", and a missing
# row as an empty password. Unknown roles share one name, since PgBouncer keeps each name in memory.
VERIFIER = (
    "SELECT coalesce(max(rolname::text), '(unknown)'), coalesce(max(rolpassword) FILTER ("  # noqa: S608
    "WHERE rolcanlogin AND NOT rolsuper AND NOT rolreplication AND NOT rolname = 'rewind_user'"
    f" AND coalesce(rolvaliduntil, 'infinity') > now()), '{scram.OF_NO_PASSWORD}')"
    " FROM pg_catalog.pg_authid WHERE rolname = role"
)
# The function runs as the superuser. PostgreSQL searches the caller's temporary schema first unless
# the path names it, so the role pgbouncer could replace a catalog or a type with its own code.
SEARCH_PATH = "pg_catalog, pg_temp"
# One transaction: a former owner of the function could otherwise replace its body again, just
# before postgres becomes the owner.
ACCESS = (
    "BEGIN;",
    "DO 'BEGIN CREATE ROLE pgbouncer; EXCEPTION WHEN duplicate_object THEN END';",
    f"ALTER ROLE pgbouncer {SERVICE};",
    "CREATE SCHEMA IF NOT EXISTS pgbouncer;",
    # On an adopted server, the owner may be an old PgBouncer's role, with its own function there.
    "SELECT 'ALTER SCHEMA pgbouncer OWNER TO postgres', ("
    "SELECT format('GRANT USAGE ON SCHEMA pgbouncer TO %s', nspowner::regrole) FROM pg_proc"
    " WHERE pronamespace = n.oid AND proname <> 'verifier' LIMIT 1)"
    " FROM pg_namespace n WHERE nspname = 'pgbouncer' \\gexec",
    "CREATE OR REPLACE FUNCTION pgbouncer.verifier(role text)"
    " RETURNS TABLE (rolname text, rolpassword text) LANGUAGE sql STABLE SECURITY DEFINER"
    f" SET search_path = {SEARCH_PATH} AS $${VERIFIER}$$;",
    "ALTER FUNCTION pgbouncer.verifier(text) OWNER TO postgres;",
    "REVOKE ALL ON FUNCTION pgbouncer.verifier(text) FROM PUBLIC;",
    "SELECT format('REVOKE ALL ON FUNCTION %s FROM %s CASCADE', oid::regprocedure,"
    " grantee::regrole) FROM pg_proc, aclexplode(proacl)"
    " WHERE oid = 'pgbouncer.verifier(text)'::regprocedure"
    " AND grantee NOT IN (proowner, 'pgbouncer'::regrole) \\gexec",
    "GRANT USAGE ON SCHEMA pgbouncer TO pgbouncer;",
    "GRANT EXECUTE ON FUNCTION pgbouncer.verifier(text) TO pgbouncer;",
    "COMMIT;",
)

fixes = per_run(dict[str, str])
"""By host, the version with the fix for CVE-2026-145683 that this deploy installs."""


def plan_fix(node: Node) -> None:
    """Look for the fix in this host's package lists. A package that the user holds is kept."""
    # A failed download must not stop a restore, a repair, or another task that includes a deploy.
    options = run.options()
    is_repair = options.bootstrap or options.replaced_hosts or options.new_data
    if is_repair or run.task().name not in ("deploy", "drift"):
        return
    if packages.supports(node, Feature.SEPARATE_CLIENTS):
        return
    family = node.platform.family
    for update in read(PackageUpdates, family=family, only_for=[PACKAGE]) or ():
        if update.separates_clients and (
            node.cluster.packages.locked or PACKAGE not in read(HeldPackages, family=family)
        ):
            fixes()[node.name] = update.new


def install_fix(node: Node) -> None:
    if node.name in fixes():
        updates.download(node=node, names=[PACKAGE])
        note_restart()
        updates.install(node=node, names=[PACKAGE])


@operation("Note that PgBouncer needs a restart")
def note_restart() -> Commands:
    """Make `configure` restart PgBouncer, also in the run that continues an interrupted one."""
    yield StringCommand(f"touch -c {DROP_IN}")


def deploy(node: Node) -> None:
    configure(node=node)
    lend_connections(node=node)


@operation("Create the PgBouncer user")
def create_user() -> Commands:
    """Create the user that PgBouncer runs as, since not every package does."""
    user = File("/etc/sysusers.d/pgha-pgbouncer.conf", f"u {USER} - PgBouncer\n")
    yield from files.update([user], "the user exists", "systemd-sysusers")


@operation("Grant PgBouncer's auth_query")
def grant_auth_query(node: Node) -> Commands:
    """Let PgBouncer read the verifiers of applications' roles from PostgreSQL, and nothing else.

    Call this on every database host. Only the primary changes anything.
    """
    access = read(PoolerAccess, **node.server)
    if access is None:
        postgresql.report_no_answer(node)
    elif access["in_recovery"]:
        host.noop("replicated from the primary")
    elif is_granted(access):
        host.noop("already granted")
    else:
        yield postgresql.sql(node, ACCESS)


def is_granted(access: Access) -> bool:
    """Return whether the role and its function are what ACCESS creates."""
    return (
        access["role"]
        and access["source"] == VERIFIER
        and access["parameters"] == [f"search_path={SEARCH_PATH}"]
        and access["open_to"] == [USER]
    )


@operation("Configure PgBouncer")
def configure(node: Node) -> Commands:
    """Write the files of PgBouncer and of the service that pauses it; start or reload PgBouncer."""
    has_defaults = packages.supports(node, Feature.TRACKED_PARAMETERS)
    has_role_limits = packages.supports(node, Feature.ROLE_LIMITS)
    tracked = "" if has_defaults else pools.tracked_parameters(node.cluster)
    values = {
        "cluster": node.cluster,
        "address": node.host.address,
        "identity": ServiceIdentity(USER, node.name),
        "socket_dir": SOCKET_DIR,
        "psql": node.platform.psql,
        "after_logins": AFTER_LOGINS,
        "auth_file": AUTH_FILE,
        "no_password": scram.OF_NO_PASSWORD,
        "pause_script": PAUSE_SCRIPT,
        "drain_seconds": DRAIN_SECONDS,
        "pause_seconds": PAUSE_SECONDS,
        "resume_seconds": RESUME_SECONDS,
        "connection_limit": pools.connection_limit(node.cluster),
        "database_limits": pools.database_limits(node.cluster),
        "role_limits": pools.role_limits(node.cluster, node.host) if has_role_limits else {},
        "has_loans": pools.has_loans(node.cluster),
        "tracked": tracked,
        "reset": pools.RESET,
        "ignored": pools.ignored_parameters(node.cluster, has_defaults),
        "suffix": READS,
        "fits": pools.fits,
    }
    desired = [
        File(DROP_IN, files.render("pgbouncer/service.conf.j2", **values)),
        File(WAIT_SCRIPT, files.render("pgbouncer/pgha-wait-for-logins.j2", **values), mode="755"),
        File(PAUSE_SCRIPT, files.render("pgbouncer/pgha-pause-pools.j2", **values), mode="755"),
        File(
            f"{UNITS}/{PAUSE_UNIT}", files.render("pgbouncer/pgha-pause-pools.service.j2", **values)
        ),
        File(AUTH_FILE, files.render("pgbouncer/pgha-users.txt.j2", **values), USER, USER, "640"),
        File(CONFIG, files.render("pgbouncer/pgbouncer.ini.j2", **values), USER, USER, "640"),
    ]
    # Debian's package starts PgBouncer during the installation, as another user.
    yield from services.apply(
        UNIT, desired, [DROP_IN], reload=_reload(node, tracked), then=f"rm -f {RELEASED_SCRIPT}"
    )


@operation("Lend connections to busy databases")
def lend_connections(node: Node) -> Commands:
    unit_file = f"{UNITS}/{LEND_UNIT}"
    if pools.has_loans(node.cluster):
        script = files.render(
            "pgbouncer/pgha-lend-pools.j2", cluster=node.cluster, psql=node.platform.psql,
            socket_dir=SOCKET_DIR, config=CONFIG, budget=pools.budget(node.cluster),
        )  # fmt: skip
        unit = files.render("pgbouncer/pgha-lend-pools.service.j2", script=LEND_SCRIPT)
        desired = [File(LEND_SCRIPT, script, mode="755"), File(unit_file, unit)]
        yield from services.apply(LEND_UNIT, desired, [LEND_SCRIPT, unit_file])
    elif unit_file in files.read([], also=[unit_file])["paths"]:
        remove = f"rm -f {LEND_SCRIPT} {unit_file}"
        yield StringCommand(f"systemctl disable --now {LEND_UNIT} && {remove}")
    else:
        host.noop("each database has a fixed share")


def console(node: Node) -> str:
    """Return the command that connects psql to PgBouncer's console."""
    port = node.cluster.pgbouncer.port
    return f"runuser -u {USER} -- {node.platform.psql} -XAtq -h {SOCKET_DIR} -p {port}"


def reconnect(node: Node, databases: Sequence[str] = ()) -> str:
    """Return the command that replaces the connections of some databases, or of all."""
    statements = [f"RECONNECT {name_of(name)}" for name in databases] or ["RECONNECT"]
    options = " ".join(f"-c {shlex.quote(statement)}" for statement in statements)
    return f"{console(node)} {AFTER_LOGINS} {options}"


def _reload(node: Node, tracked: str) -> str:
    """Return the command that reloads PgBouncer, or restarts it if that is necessary.

    A reload applies every setting except for the port, track_extra_parameters and listen_backlog.
    A change of listen_backlog alone causes no restart, which would end all sessions.
    """
    config = f"{console(node)} -c 'SHOW CONFIG' 2>/dev/null"
    is_applied = f"{config} | grep -qF 'track_extra_parameters|{tracked}'"
    # PostgreSQL checks logins only when connections open. RECONNECT replaces those that are open.
    return (
        f"systemctl reload {UNIT}"
        f" && if {is_applied}; then {reconnect(node)}; else systemctl restart {UNIT}; fi"
    )
