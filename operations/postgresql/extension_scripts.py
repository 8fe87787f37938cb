"""The scripts of extensions run as the superuser. They must not call the code of other roles."""

from pyinfra import state

from pgha.facts.owners_code import CodeInExtension
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.sql import literal
from pgha.model.text import printable
from pgha.operations import guards, run
from pgha.operations.util import failures
from pgha.operations.util.reading import read
from pgha.operations.util.screen import tell

WAIT_SECONDS = 10
# An owner could add code after the scan, or give its schema the name of the extension's. The locks
# stop new changes. But PostgreSQL releases its lock on a catalog before the commit, so an open
# transaction may have a change that the scan cannot see. This waits for all that have written.
FREEZE = f"""SET LOCAL lock_timeout = '{WAIT_SECONDS}s';
SET LOCAL max_parallel_workers_per_gather = 0;
DO $$DECLARE writers xid[]; BEGIN
    LOCK pg_proc, pg_operator, pg_cast IN SHARE MODE;
    PERFORM FROM pg_namespace FOR SHARE;
    writers := ARRAY(SELECT backend_xid FROM pg_stat_activity
                     WHERE datname = current_database() AND pid <> pg_backend_pid());
    writers := writers || ARRAY(
        SELECT transaction FROM pg_prepared_xacts WHERE database = current_database());
    WHILE EXISTS (SELECT FROM pg_locks WHERE transactionid = ANY (writers)) LOOP
        IF clock_timestamp() > statement_timestamp() + '{WAIT_SECONDS}s' THEN
            RAISE 'a transaction that has written is still open';
        END IF;
        PERFORM pg_sleep(0.05);
    END LOOP;
END$$;"""  # noqa: S608


def may_run(node: Node, database: str, extension: str) -> bool:
    """Return whether to create or update an extension. A refusal does not end the run.

    Otherwise, a database's owner could prevent all repairs with one function.
    """
    code = read(CodeInExtension, fresh=True, **node.server, database=database, extension=extension)
    subject = f"the extension {extension} in {printable(database)}"
    if code is None:
        _report(ClusterError(f"skipped {subject}: could not read the functions", "Deploy again."))
        return False
    try:
        if code:
            guards.refuse(
                f"cannot create or update {subject}: its script could run code of other roles as"
                " the superuser",
                "Rename this code or move it to another schema, and deploy.",
                [printable(each) for each in code],
            )
    except ClusterError as refusal:
        _report(refusal)
        return False
    return True


def guarded(extension: str, statements: list[str], anyway: bool) -> list[str]:
    """Return psql's lines that scan again, and run the statements in the same transaction.

    If the scan fails or finds code, they skip the statements, and psql continues.
    """
    if anyway:
        return statements
    scan = CodeInExtension.query.replace(":'extension'", literal(extension))
    return [
        # TimescaleDB cannot be updated in a session that has loaded it.
        "SET timescaledb.disable_load = on;",
        r"\set is_safe off", r"\set ON_ERROR_STOP off", "BEGIN;", FREEZE,
        rf"SELECT json_array_length(({scan})) = 0 AS is_safe \gset",
        r"\set ON_ERROR_STOP on", r"\if :is_safe",
        "RESET lock_timeout;", "RESET timescaledb.disable_load;", *statements, "COMMIT;",
        r"\else", "ROLLBACK;", "RESET timescaledb.disable_load;", r"\endif",
    ]  # fmt: skip


def report_skipped(node: Node, database: str, extension: str) -> None:
    """Report why the lines of `guarded` have skipped an extension."""
    if may_run(node, database, extension):
        problem = (
            f"could not create or update the extension {extension} in {printable(database)}:"
            f" a transaction there has stayed open for {WAIT_SECONDS} s, or has changed functions"
        )
        _report(ClusterError(problem, "Deploy again when no long transaction writes there."))


def _report(error: ClusterError) -> None:
    """End a deploy with an error. A preview, a repair and all other tasks only warn."""
    options = run.options()
    is_repair = options.bootstrap or options.replaced_hosts or options.new_data
    if state.is_executing and run.task().name == "deploy" and not is_repair:
        failures.fail_at_the_end(error)
    else:
        tell(f"Warning: {error}")
