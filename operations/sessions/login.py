"""`pgha psql`: a session of a database's owner, or of the superuser."""

import json
import re
import secrets
import shlex
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from subprocess import PIPE
from typing import NoReturn

from pyinfra import inventory
from pyinfra.api.exceptions import DeployError
from pyinfra.context import ctx_host

from pgha.model.cluster import SOCKET_DIR, Cluster
from pgha.model.errors import ClusterError
from pgha.model.postgres import psql_command, session
from pgha.model.postgres.psql_command import Options
from pgha.model.secrets import store
from pgha.model.secrets.scram import is_verifier_of, verifier
from pgha.model.sql import TEMPORARY_MARK
from pgha.operations import sessions
from pgha.operations.secrets import secrets_source
from pgha.operations.sessions import audit
from pgha.operations.util.failures import ProgramError

NAMED_USER = r"\buser *= *'?([^\s'&]+)|://([^:@/]+)[^/]*@"
PLACE = ("-h", "-p", "-d")
HINT = "Check the database's name. With --superuser, the session does not need the owner."
# The server's own values of all parameters that any database sets, as PGOPTIONS.
DEFAULTS = r"""
SELECT string_agg('-c ' || regexp_replace(name || '=' || setting, '[\s\\]', '\\\&', 'g'), ' ')
FROM pg_settings WHERE context = 'user' AND name !~ '^transaction_' AND lower(name) IN (
    SELECT lower(split_part(unnest(setconfig), '=', 1)) FROM pg_db_role_setting WHERE setrole = 0)
"""
OWNER = """
SELECT json_build_object('name', rolname, 'is_superuser', rolsuper,
    'may_log_in', rolcanlogin AND coalesce(rolvaliduntil > now(), true) AND (rolconnlimit < 0
        OR rolconnlimit > (SELECT count(*) FROM pg_stat_activity WHERE usesysid = datdba)),
    'verifier', ARRAY[split_part(rolpassword, '$', 2), encode(sha256(rolpassword::bytea), 'hex')])
FROM pg_database JOIN pg_authid r ON r.oid = datdba WHERE datname = current_database()
"""
# A member of the owner with the owner's parameters. It needs no synchronous standby.
CREATE_ROLE = r"""
SET DateStyle = ISO; SET synchronous_commit = local;
SELECT datdba AS id, pg_get_userbyid(datdba) AS owner, now() + '1 day' AS until
FROM pg_database WHERE datname = current_database() \gset
BEGIN;
CREATE ROLE {role} LOGIN PASSWORD '{verifier}' VALID UNTIL :'until' IN ROLE :"owner";
INSERT INTO pg_db_role_setting
SELECT setdatabase, '{role}'::regrole, setconfig FROM pg_db_role_setting WHERE setrole = :id;
ALTER ROLE {role} SET role = :'owner';
ALTER ROLE {role} SET {mark};
COMMIT
"""
AWAIT_ROLE = """
DO $$BEGIN FOR attempt IN 1..600 LOOP
    IF EXISTS (SELECT FROM pg_roles WHERE rolname = '{role}') THEN RETURN; END IF;
    PERFORM pg_sleep(0.1);
END LOOP; RAISE 'this replica has not replayed the login role within a minute'; END$$
"""
# Also the roles of killed runs. A role owns something only after SET ROLE NONE. Its oldest
# membership is that in the owner.
DROP_ROLES = """
SET synchronous_commit = local;
DO $$DECLARE login regrole; owner regrole; BEGIN
FOR login, owner IN SELECT DISTINCT ON (member) member, roleid
    FROM pg_auth_members m JOIN pg_roles r ON r.oid = member
    WHERE rolname = '{role}' OR rolname ~ '^pgha_psql_[0-9a-f]+$' AND rolvaliduntil < now()
    ORDER BY member, age(m.xmin) DESC
LOOP BEGIN
    EXECUTE format('REASSIGN OWNED BY %s TO %s; DROP OWNED BY %1$s; DROP ROLE %1$s', login, owner);
EXCEPTION WHEN dependent_objects_still_exist THEN
    EXECUTE format('ALTER ROLE %s NOLOGIN', login);
END; END LOOP; END$$
"""


def psql(cluster: Cluster, is_replica: bool, is_superuser: bool, options: Options) -> NoReturn:
    """Run psql on a member, and exit with its status."""
    options = [*_server(cluster), *options]
    given = dict(options)
    if not re.search(r"^postgres(ql)?://|\b(dbname|user) *=", given["-d"]):  # no connection string
        options.append(("-d", session.dbname(given["-d"])))
    named = re.search(NAMED_USER, dict(options)["-d"])
    user = named[1] or named[2] if named else given.get("-U")
    command = psql_command.script(options)
    name = sessions.find_member(cluster, is_replica)
    audit.begin(cluster, name)
    with ExitStack() as stack:
        if user:
            login = _superuser(cluster) if user == "postgres" else ""
        elif is_superuser:
            login = _superuser(cluster)
        else:
            login = stack.enter_context(_owner(cluster, name, is_replica, options))
        sessions.execute(name, stack.enter_context(unlisted(name, f"{login}\n{command}")))


@contextmanager
def unlisted(name: str, script: str, folder: str = SOCKET_DIR) -> Iterator[list[str]]:
    """Yield a command that runs a script on a host, and shows its text in no command line."""
    # Without the closing brace, bash runs nothing of a script that was cut off.
    with sessions.piped(name, f"{{\n{script}\n}}", folder, "postgres") as pipe:
        yield ["bash", "-c", 'eval "$(cat "$0" || echo exit 2)"', pipe]


def _superuser(cluster: Cluster) -> str:
    """Return the commands that override the parameters of all databases, also after \\connect."""
    query = f"echo {shlex.quote(DEFAULTS)} | {_quiet_psql(cluster, [])}"
    safe = session.options_in_shell(cluster.postgresql.data_dir)
    # With pg_catalog as the search_path, new objects would go there, and pg_dump would omit them.
    own = "-c search_path= -c client_min_messages=notice"
    return f'defaults=$({query}) || exit 2; export PGOPTIONS="$defaults "{safe}" {own}"'


@contextmanager
def _owner(cluster: Cluster, name: str, is_replica: bool, options: Options) -> Iterator[str]:
    """Yield the command after which psql logs in with the rights of the database's owner."""
    run = partial(_run, _quiet_psql(cluster, options))
    owner = json.loads(run(name, OWNER))
    if owner["is_superuser"]:
        yield _superuser(cluster)
        return
    password = _password(cluster, name, owner["name"])
    if password and owner["may_log_in"] and is_verifier_of(password, *owner["verifier"]):
        yield _login(owner["name"], password)
        return
    # SET ROLE would not do: a function of the owner can reset it, and is then the superuser.
    role, password = f"pgha_psql_{secrets.token_hex(8)}", secrets.token_hex(16)
    primary = sessions.find_member(cluster) if is_replica else name
    try:
        create = CREATE_ROLE.format(role=role, verifier=verifier(password), mark=TEMPORARY_MARK)
        run(primary, create)
        if is_replica:
            run(name, AWAIT_ROLE.format(role=role))
        yield _login(role, password)
    finally:
        # The session may have dropped its database. If both fail, as after a failover, the role
        # expires, and is dropped later.
        for place in (options, [*options, ("-d", "postgres")]):
            with suppress(ClusterError):
                _run(_quiet_psql(cluster, place), primary, DROP_ROLES.format(role=role))
                break


def _password(cluster: Cluster, name: str, role: str) -> str | None:
    """Return the password of a role, if this user can read the secrets and they have it."""
    if role in cluster.password_roles:
        with suppress(ClusterError, DeployError), ctx_host.use(inventory.get_host(name)):
            return store.read(secrets_source()).roles.get(role)
    return None


def _login(role: str, password: str) -> str:
    # \connect with a URL takes its user from PGUSER. From version 16 on, libpq also refuses a login
    # without a password, which is that of the superuser.
    variables = [f"PGUSER={role}", f"PGPASSWORD={password}", "PGREQUIREAUTH=!none"]
    # With other values from the owner, psql could read quoted text of a script as \!.
    variables.append("PGCLIENTENCODING=UTF8")
    options = "-c standard_conforming_strings=on"
    # An export or an UPDATE must fail, and not silently miss the rows that a policy hides.
    options += " -c row_security=off"
    return shlex.join(["export", *variables, f"PGOPTIONS={options}"])


def _server(cluster: Cluster) -> Options:
    return [("-h", SOCKET_DIR), ("-p", str(cluster.postgresql.port)), ("-d", "postgres")]


def _quiet_psql(cluster: Cluster, options: Options) -> str:
    """Return the command for pgha's own statements, in the database that the options name."""
    place = psql_command.words([each for each in options or _server(cluster) if each[0] in PLACE])
    safe = session.options_in_shell(cluster.postgresql.data_dir)
    words = ["psql", "-XAtqw", "-v", "ON_ERROR_STOP=1", *place]
    return f"PGOPTIONS={safe} PGCLIENTENCODING=UTF8 {shlex.join(words)}"


def _run(command: str, name: str, statements: str) -> str:
    """Return the last line of psql's output. A banner of the login shell may come first."""
    process = sessions.start(name, ["bash", "-c", f"echo; {command}"], stdout=PIPE, stderr=PIPE)
    output, errors = process.communicate(statements.encode())
    if process.returncode:
        problem = f"could not log in as the database's owner on {name}"
        lines = errors.decode(errors="replace").splitlines()
        raise ProgramError(problem, lines, HINT, process.returncode)
    return output.decode(errors="replace").rstrip("\n").rpartition("\n")[2]
