"""A clone of an earlier state starts only after the user has seen what the settings do not name.

The first run stops before it starts the database. The next one shows the list again, and asks for
the confirmation. pgha/agents/restore/intruder.py has made that list.
"""

from collections import defaultdict
from collections.abc import Iterator

from pyinfra import host, state

from pgha.facts.restore import ReviewList
from pgha.model.cluster import Cluster, Node
from pgha.model.databases import slots
from pgha.model.errors import ClusterError
from pgha.model.procedures.restore.roles import VERSIONS
from pgha.model.settings.databases import OWN_ROLES, present
from pgha.model.text import printable
from pgha.operations import operation
from pgha.operations.procedures.restore.plan import RestorePlan, work_dir
from pgha.operations.util.reading import read
from pgha.operations.util.run_state import per_run
from pgha.operations.util.screen import tell

EXISTS = "its objects and privileges"
HEADINGS = {
    True: "Not in the settings, and removed or disabled:",
    False: "Not in the settings, and kept:",
}

_confirmed = per_run(set[str])
"""The stamp of the clone, if this run has begun with its list."""


def summary(cluster: Cluster, plan: RestorePlan) -> list[str]:
    """Return the list for a run that continues after the promotion, and has to be confirmed."""
    _confirmed().add(plan.stamp)
    return _lines(cluster, plan)


@operation("Show what the settings do not name")
def require(node: Node, plan: RestorePlan) -> None:
    """Stop the run, unless the list is empty or the user has confirmed it."""
    is_due = state.is_executing and plan.stamp not in _confirmed()
    if is_due and (lines := _lines(node.cluster, plan)):
        tell("\n".join(["", *lines, ""]))
        raise ClusterError(
            "the clone stays stopped until you have read the list above",
            "If it has something of the intruder, erase this cluster's hosts, and start again with"
            " new secrets, a new reader key and an earlier time. Otherwise, run this again. See"
            " step 6 in docs/break-in.md.",
        )
    host.noop("there is nothing new to review")


def _lines(cluster: Cluster, plan: RestorePlan) -> list[str]:
    findings = read(ReviewList, on=plan.host, fresh=True, work_dir=work_dir(cluster))
    if findings is None:
        raise ClusterError(
            f"could not read the roles and jobs of the clone on {plan.host}",
            "Run this again, or cancel the clone.",
            hosts=[plan.host],
        )
    named, lines = {*_named(cluster)}, []
    for is_removed, heading in HEADINGS.items():
        details = defaultdict[str, list[str]](list)
        for finding in sorted({*findings}):
            if finding.is_removed == is_removed and (finding.subject, finding.detail) not in named:
                details[finding.subject].append(finding.detail)
        lines += [heading] if details else []
        lines += [printable(f"  {name}: {', '.join(each)}") for name, each in details.items()]
    return lines


def _named(cluster: Cluster) -> Iterator[tuple[str, str]]:
    """Yield the subjects and details that the cluster itself or its settings explain."""
    for name in OWN_ROLES:
        yield from ((f"role {name}", detail) for detail in (EXISTS, "LOGIN", "PASSWORD"))
    yield "database template0", f"parameter {VERSIONS}"
    yield "role replicator", "REPLICATION"
    yield "role monitoring", "member of pg_monitor"
    yield "database postgres", "privileged function pgbouncer.verifier(text)"
    for name, role in present(cluster.postgresql.roles).items():
        details = {
            EXISTS: True, "LOGIN": role.login, "PASSWORD": role.has_secret,
            "REPLICATION": role.replication, "CREATEDB": role.createdb, "BYPASSRLS": role.bypassrls,
            **{f"member of {parent}": True for parent in role.member_of},
            **{f"parameter {parameter.lower()}": True for parameter in role.parameters},
        }  # fmt: skip
        yield from ((f"role {name}", detail) for detail, is_set in details.items() if is_set)
    for name, database in cluster.databases.items():
        for parameter in (*database.parameters, slots.CREATED):
            yield f"database {name}", f"parameter {parameter.lower()}"
