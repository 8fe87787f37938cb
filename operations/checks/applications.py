"""Whether applications can work, and get the right data. templates/findings/ has the queries."""

from collections.abc import Mapping
from typing import cast

from pgha.agents.findings.model import Report
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.operations import findings
from pgha.operations.checks.result import Check, CheckResult, Status
from pgha.operations.findings import words

Reports = Mapping[str, Report | None]
"""By member; None for one that lacks the program."""


def collect(node: Node, _: Secrets) -> Report | None:
    return findings.read_report(node, "all")


def connections(_: Cluster, reports: Reports) -> CheckResult | None:
    """Connections are available on the server, and for each role and database.

    It warns above 85 %, and names the role, application and address with the most sessions.
    Do: See "The connections are used up" in docs/applications.md.
    """
    outcome = _result("connections", reports, "at most 85 % of each limit are in use")
    lacking = ", ".join(name for name, report in reports.items() if report is None)
    if lacking and (outcome is None or outcome.status == "ok"):
        evidence = f"sessions, tables and pages are not checked on {lacking}"
        return CheckResult("skipped", evidence, "A deploy installs these checks.")
    return outcome


def locks(_: Cluster, reports: Reports) -> CheckResult | None:
    """No session waits for a lock, and no commit for a replica.

    It warns after 5 seconds, and fails after 30 or with 10 sessions in a queue.
    Do: See "Queries wait for a lock" in docs/applications.md.
    """
    return _result("locks", reports, "no session has waited for more than 5 s")


def transactions(_: Cluster, reports: Reports) -> CheckResult | None:
    """No transaction is forgotten, and wraparound is far away.

    It names a transaction that is idle for a minute, open for an hour, or prepared or holding an
    exclusive lock for 10 seconds. It also covers multixacts, slots that hold VACUUM back, and the
    queue of `NOTIFY`.
    Do: End the session or the prepared transaction with the statement in the hint. See also
    "Transaction IDs run out" in docs/troubleshooting.md.
    """
    return _result("transactions", reports, "none is forgotten, and wraparound is far away")


def logins(_: Cluster, reports: Reports) -> CheckResult | None:
    """No role or database is locked, and no password is MD5 or expires within 14 days.

    For roles and databases outside the settings, it only warns.
    Do: Allow the login again with the statement in the hint. To lock a role permanently, give it
    `NOLOGIN`.
    """
    primary = {name: report for name, report in reports.items() if report and report.is_primary}
    return _result("logins", primary, "no role or database is locked, no password expires soon")


def configuration(_: Cluster, reports: Reports) -> CheckResult | None:
    """No parameter stops writes, foreign keys or autovacuum, and PostgreSQL could start again.

    It also finds timeouts of at most 100 ms, and databases whose collation has changed. It appears
    only with a finding.
    Do: Reset the parameter with the statement in the hint. If a value is intended, add it to the
    settings.
    """
    return _result("configuration", reports)


def replication(_: Cluster, reports: Reports) -> CheckResult | None:
    """Replicas replay WAL, subscriptions apply changes, and WAL senders and slots are free.

    It appears only with a finding.
    Do: Resume the replay, repair the subscription, or free a slot. The hint says how.
    """
    return _result("replication", reports)


def sequences(_: Cluster, reports: Reports) -> CheckResult | None:
    """No sequence runs out, or is behind the keys in its table.

    The limit is that of the sequence, its column, a foreign key to that, or the last partition. It
    warns at 75 %, and fails at 99 %.
    Do: See "A sequence runs out" in docs/applications.md.
    """
    return _result("sequences", reports, "none has used 75 % of its range, or is behind its table")


def tables(_: Cluster, reports: Reports) -> CheckResult | None:
    """Tables accept writes, and enforce their rules.

    It finds missing partitions, invalid indexes, disabled triggers and row security, published
    tables without a key, empty materialized views, changed collations, tables near a hard limit,
    and failed jobs of `pg_cron`. Unlogged tables and `NOT VALID` constraints are only listed.
    Do: Add the partition, rebuild the index, or enable the trigger. The hint says how for each.
    """
    return _result("tables", reports, "no invalid index, disabled trigger or missing partition")


def pages(_: Cluster, reports: Reports) -> CheckResult | None:
    """Neither a query nor the last verification has found a damaged page on a member.

    Do: See "Data is damaged" in docs/damage.md.
    """
    return _result("pages", reports, "no damage is known")


def errors(_: Cluster, reports: Reports) -> CheckResult | None:
    """PostgreSQL has logged no lack of memory, locks or space, and no unreadable data.

    It reads the journal of the last 10 minutes, or says that it has stopped after 5000 lines. It
    appears only with a finding. Deadlocks, timeouts, and refused logins and privileges are only
    listed.
    Do: Follow the hint. `pgha logs` has the statements.
    """
    return _result("errors", reports)


def _result(check: str, reports: Reports, passed: str = "") -> CheckResult | None:
    """Return None if no member could run a check; without the text `passed`, also if it passes."""
    answers = {name: each for name, each in reports.items() if each and check in each.checks}
    level, problems, hint = words.summary(answers, lambda finding: finding.check == check)
    evidence = "\n".join([passed, *problems]).strip() if level == "ok" else "\n".join(problems)
    return CheckResult(cast(Status, level), evidence, hint) if answers and evidence else None


CHECKS = tuple(
    Check(each.__name__, "postgres", "all", collect, each, is_optional=True, is_advisory=True)
    for each in (
        connections, locks, transactions, logins, configuration, replication, sequences, tables,
        pages, errors,
    )
)  # fmt: skip
