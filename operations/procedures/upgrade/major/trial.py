"""The test of a major upgrade, on a restored copy."""

import base64
import shlex

from pyinfra import host, state
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.owners_code import CodeInUpgrade
from pgha.facts.upgrades import CostlyStatements, UpgradableServer, UpgradeReport
from pgha.model.cluster import Node
from pgha.model.errors import ClusterError
from pgha.model.procedures.upgrade import trial_report
from pgha.model.procedures.upgrade.trial_report import Report
from pgha.model.safety import leader
from pgha.model.tasks import command
from pgha.model.text import printable
from pgha.operations import Commands, guards, operation, run
from pgha.operations.pgbackrest.repositories import KEEP_RESERVE
from pgha.operations.pgbackrest.restore_test import RESTORE_TEST
from pgha.operations.procedures.upgrade.major import scripts
from pgha.operations.procedures.upgrade.readiness import read_members
from pgha.operations.util import files, units
from pgha.operations.util.errors import readable
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

SCRIPT, UNIT = "/usr/local/bin/pgha-test-upgrade", "pgha-test-upgrade"


@operation("Upgrade a restored copy")
def upgrade_copy(node: Node, version: int) -> Commands:
    """Restore the newest backup, and upgrade it. The primary only provides what no backup has."""
    if not state.is_executing:
        host.noop("this needs the packages of the new version")
        return
    primary = leader(read_members(node.cluster))
    if primary is None:
        raise ClusterError(
            "cannot test the upgrade: no primary is running", f"Run {command('check')}."
        )
    refuse_owners_code(node, primary.name)
    yield from files.write(
        [scripts.pg_upgrade(node, version), *_files(node, version, primary.name)]
    )
    start = StringCommand(
        f"systemctl -q is-active {UNIT} || {{ systemctl reset-failed {UNIT} 2>/dev/null;"
        f" systemd-run --quiet --no-block --unit {UNIT} --uid postgres --gid postgres"
        f" --property ExecStopPost='{RESTORE_TEST} clean' {KEEP_RESERVE}",
        QuoteString(node.cluster.pgbackrest.restore_test_path), RESTORE_TEST, f"with {SCRIPT}; }}",
    )  # fmt: skip
    yield from units.run(UNIT, start)
    report = readable(read(UpgradeReport, path=_result(node)), "the result of the test")
    run.report("\n".join(["", *trial_report.lines(report)]))
    if not report.passed:
        raise ClusterError("the test of the upgrade has failed", trial_report.hint(report))


def refuse_owners_code(node: Node, primary: str) -> None:
    """Refuse early what pgha-pg-upgrade would refuse after the restore, or while clients wait."""
    code = readable(read(CodeInUpgrade, on=primary, **node.server), "the functions in PostgreSQL")
    if code:
        guards.refuse(
            "cannot upgrade: pg_upgrade could run code of other roles as the superuser",
            'Read this code: see "Code that pg_upgrade runs" in docs/upgrades.md.',
            [printable(each) for each in code],
        )


def _files(node: Node, new: int, primary: str) -> list[File]:
    work = node.cluster.pgbackrest.restore_test_path
    server = readable(read(UpgradableServer, on=primary, **node.server), "PostgreSQL's state")
    rows = sorted(read(CostlyStatements, on=primary, **node.server) or (), reverse=True)
    lines = dict.fromkeys(
        " ".join([query_id, *map(_encoded, (database, role, text))])
        for _, query_id, database, role, text in rows
    )
    statements = File(
        f"{work}/upgrade-test.statements", _text([*lines]), "postgres", "postgres", "600"
    )
    settings = File(
        f"{work}/upgrade-test.settings", _text(server["planner"]), "postgres", "postgres"
    )
    script = files.render(
        "upgrade/pgha-test-upgrade.j2",
        **scripts.programs(node, new),
        work=work,
        statements=statements.path,
        settings=settings.path,
        parameters=shlex.quote(",".join(server["parameters"])),
        result=_result(node),
    )
    return [statements, settings, File(SCRIPT, script, mode="755")]


def _text(lines: list[str]) -> str:
    return "".join(f"{line}\n" for line in lines)


def _encoded(text: str) -> str:
    """Return a name or a statement as one word that neither a shell nor psql interprets."""
    return base64.b64encode(text.encode()).decode()


def _result(node: Node) -> str:
    return f"{node.cluster.pgbackrest.restore_test_path}/upgrade-test"


def require_passed(node: Node, new: int) -> Report:
    """Return the last test's report, or refuse (ClusterError) an upgrade without a passed one.

    `pg_upgrade --check` is not enough: it does not try to restore the schema.
    """
    reports = (read(UpgradeReport, h.name, path=_result(node)) for h in node.cluster.backup_hosts)
    report = max(filter(None, reports), key=lambda each: each.finished, default=None)
    if report and report.is_for(node.platform.postgresql_version, new) and report.passed:
        return report
    raise ClusterError(
        f"cannot upgrade: no test of the upgrade to PostgreSQL {new} has passed",
        f"Run {command('upgrade --test', major=new)}. It does not change the cluster.",
    )
