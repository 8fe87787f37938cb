"""Keep a restore from bringing back old passwords, and the logins of dropped or locked roles.

The roles are saved before the cluster stops, so that a killed run can be continued. They leave
their member only encrypted, with a secret that the user postgres has anyway. The restored database
gets them in single-user mode, so no client can come first.
"""

from collections import defaultdict
from collections.abc import Iterator
from io import StringIO
from shlex import join, quote

from pyinfra import host, state
from pyinfra.api import StringCommand

from pgha.agents.restore import isolation
from pgha.facts.restore import READ_KEY, RecoveryLog, ReviewList, SavedRoles
from pgha.model.cluster import Cluster, Node
from pgha.model.postgres import session
from pgha.model.procedures.restore import roles
from pgha.model.secrets import Secrets
from pgha.model.settings.databases import present
from pgha.model.tasks import command
from pgha.model.text import printable
from pgha.operations import Commands, operation, postgresql, run
from pgha.operations.procedures.restore.plan import (
    RestorePlan,
    is_restored_host,
    is_swapped,
    progress_of,
    work_dir,
)
from pgha.operations.util import files
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.screen import say

# The data has the configuration of a member. No library may see the verifiers, and no error may
# quote them.
PARAMETERS = {
    **isolation.PRIVATE, "archive_mode": "on", "shared_buffers": "16MB", "exit_on_error": "on",
    "shared_preload_libraries": "", "session_preload_libraries": "", "client_encoding": "UTF8",
    "log_destination": "stderr", "log_error_verbosity": "terse", "log_min_messages": "error",
    "log_checkpoints": "off", "jit": "off", **isolation.NO_WORKERS,
}  # fmt: skip
UNKNOWN = "roles without a password in the secrets may be locked, see docs/restore.md"


@operation("Save the current roles")
def save(node: Node, secrets: Secrets, plan: RestorePlan) -> Commands:
    """Save the roles of the primary, or else of the replica that is furthest ahead."""
    # The empty cluster on new hosts knows nothing about the roles of the lost one.
    is_empty = plan.is_other_database and not (plan.origin or plan.is_undo)
    if is_empty or not _is_due(node, plan):
        host.noop("nothing to save")
        return
    answers = []
    for name in {m.name for m in node.cluster.promotable_members} - run.absent:
        key = StringIO(f"{secrets.etcd_patroni}\n")  # logs do not show a StringIO
        if answer := read_if_up(SavedRoles, name, fresh=True, _stdin=key, **node.server):
            answers.append(answer)
    if not any(answer.is_primary for answer in answers):
        say(f"could not read the roles of a primary; unless they were saved before, {UNKNOWN}")
    if answers:
        path = f"{work_dir(node.cluster)}/{roles.SAVED}"
        yield from files.write([files.File(path, max(answers).text, "postgres", "postgres", "600")])


@operation("Give the restored roles their current logins and passwords")
def carry_over(node: Node, secrets: Secrets, plan: RestorePlan) -> Commands:
    """Change the roles in the promoted database, which is shut down."""
    if not _is_due(node, plan):
        host.noop("nothing to change")
        return
    cluster = node.cluster
    system = (secrets.superuser, secrets.replication, secrets.rewind)
    passwords = dict(zip(postgresql.SYSTEM_ROLES, system, strict=True))
    passwords |= {n: secrets.roles[n] for n in cluster.password_roles if n in secrets.roles}
    logins = [name for name, role in present(cluster.postgresql.roles).items() if role.login]
    is_newest = plan.target == "latest" and not (plan.origin or plan.as_of or plan.is_chosen)
    # Only a replica that has passed the end of the archive is known to have the current roles.
    log = read(RecoveryLog, fresh=True, work_dir=work_dir(cluster)) if is_newest else None
    end = (log or {}).get("lsn") or "FFFFFFFF/FFFFFFFF"
    sql = roles.carry_over(passwords, logins, is_newest, end, plan.source, plan.old_data(cluster))
    server = [f"{node.platform.postgresql_bin}/postgres", "--single", "-j", "-D", plan.source]
    yield StringCommand(
        f"{READ_KEY} PGHA_WORK={quote(work_dir(cluster))} runuser -u postgres -- {join(server)}",
        session.options(cluster.postgresql.version, role=None),
        join(isolation.as_options(PARAMETERS)), "postgres >/dev/null",
        _stdin=StringIO("\n\n".join([secrets.etcd_patroni, *postgresql.LOG_NOTHING, sql, ""])),
    )  # fmt: skip
    # With a large database, the report comes hours later.
    for name, text in report(cluster):
        say(f"{name} {text}")


def report(cluster: Cluster) -> Iterator[tuple[str, str]]:
    """Yield a row for each role that was locked, and for each other one that has more rights."""
    details = defaultdict[tuple[str, str], list[str]](list)
    work = work_dir(cluster)
    findings = read(ReviewList, fresh=True, work_dir=work, file_name=roles.RETURNED) or []
    locked = {finding.subject for finding in findings if finding.is_removed}
    for role, detail in sorted({finding[:2] for finding in findings}):
        details["locked" if role in locked else "returned", role].append(detail)
    for (name, role), texts in sorted(details.items()):
        yield name, printable(f"role {role}: {', '.join(texts)}")
    if locked:
        yield "to unlock", "ALTER ROLE … LOGIN PASSWORD …, see docs/restore.md"
    if declared := ", ".join(sorted(locked & {*cluster.password_roles})):
        yield "to unlock", f"{declared}: {command('deploy')}; until then, health checks fail"


def _is_due(node: Node, plan: RestorePlan) -> bool:
    """Return whether this host has data that is yet to replace that of the cluster."""
    if not is_restored_host(plan) or plan.source == node.cluster.postgresql.data_dir:
        return False
    return state.is_executing and not is_swapped(node.cluster, plan, progress_of(host.name, node))
