"""What could break PostgreSQL on a member: parameters, libraries, and tablespaces."""

from collections.abc import Mapping, Sequence

from pgha.facts.host_needs import UNKNOWN
from pgha.facts.postgresql import ParameterValues, Values
from pgha.facts.upgrades import VersionedObjects
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.model.settings.parameters import SAFE_VALUES, is_safe
from pgha.model.text import some
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.findings import host_needs
from pgha.operations.patroni.tablespaces import directories, missing
from pgha.operations.util.reading import read, read_if_up

UNDEFINED_FILE = "58P01"


def collect_parameters(node: Node, _: Secrets) -> object:
    """Return the values in effect here, or NOTHING from a member that is down."""
    return read(ParameterValues, **node.server, names=[*SAFE_VALUES]) or NOTHING


def parameters(cluster: Cluster, members: Mapping[str, Values]) -> CheckResult | None:
    """No member, role or database has a value with which commits could be lost.

    Parameters such as `fsync` and `synchronous_commit` must keep the promise of
    `cluster_durability`.
    Do: Reset the parameter where the check has found it.
    """
    if not members:
        return None
    durability = cluster.general.durability
    problems = [
        f"{name} = {value} on {member}"
        for member, values in members.items()
        for name, value in values["server"].items()
        if not is_safe(name, value, durability)
    ]
    for role, database, setting in next(iter(members.values()))["overrides"]:
        name, _, value = setting.partition("=")
        if not is_safe(name, value, durability):
            scope = [f"role {role}"] if role else []
            if database:
                scope.append(f"database {database}")
            problems.append(f"{name} = {value} for {' in '.join(scope) or 'all roles'}")
    return result(
        f"the values on {', '.join(members)} are safe for cluster_durability = {durability}",
        problems,
        "Commits could be lost. Remove the value with ALTER SYSTEM, ALTER ROLE or ALTER DATABASE …"
        " RESET, or deploy if it is in the dynamic configuration.",
    )


def collect_extensions(node: Node, _: Secrets) -> object:
    """Return the missing libraries and outdated extensions; NOTHING from a member that is down."""
    lacks = host_needs.lacks(node, node.name)
    files = {e.name for e in lacks if (e.kind, e.sqlstate) == ("library", UNDEFINED_FILE)}
    if not files and any(each.kind == UNKNOWN for each in lacks):
        return NOTHING
    return sorted(files), _versioned(node, "extension") or []


def _versioned(node: Node, kind: str) -> list[str] | None:
    """Return the first answer of a member. All have the same catalogs, so one reads them."""
    for member in reversed(node.cluster.promotable_members):  # the first one runs most checks
        if (rows := read_if_up(VersionedObjects, member.name, **node.server)) is not None:
            return [name for each, name in rows if each == kind]
    return None


def extensions(
    _: Cluster, members: Mapping[str, tuple[Sequence[str], Sequence[str]]]
) -> CheckResult | None:
    """No member lacks a library of an extension: functions would fail after a failover.

    It warns if an extension is older than its package.
    Do: Add the missing package to `postgresql_packages`, or the old extension to the `extensions`
    of its database, and deploy.
    """
    if not members:
        return None
    lacking = [
        f"{n} does not have {', '.join(files)}" for n, (files, _) in members.items() if files
    ]
    outdated = sorted({name for _, names in members.values() for name in names})
    if outdated and not lacking:
        return CheckResult(
            "warning", f"not updated: {some(outdated)}",
            'Add each to the "extensions" of its database in postgresql_databases and deploy, or'
            " run ALTER EXTENSION … UPDATE.",
        )  # fmt: skip
    return result(
        f"the libraries of all extensions are on {', '.join(members)}",
        lacking,
        "Install the same packages of extensions on every member: list them in"
        " postgresql_packages, and deploy.",
    )


def collect_collations(node: Node, _: Secrets) -> object:
    """Return this member's release, and what depends on it; NOTHING if all members are down."""
    relations = _versioned(node, "index")
    return NOTHING if relations is None else (node.platform.system.name, relations)


def collations(_: Cluster, members: Mapping[str, tuple[str, Sequence[str]]]) -> CheckResult | None:
    """All members sort their indexes alike: by the same release, or by PostgreSQL's own code.

    Do: See "Upgrade the operating system" in docs/upgrades.md.
    """
    if not members:
        return None
    releases = sorted({release for release, _ in members.values()})
    relations = sorted({name for _, names in members.values() for name in names})
    if not relations:
        return CheckResult("ok", "no index depends on the operating system's release")
    indexes = some(relations, 3)
    evidence = (
        f"all members run {releases[0]}, so they sort text alike. Another release of the operating"
        f" system could change the order of {indexes}"
    )
    problem = (
        f"members run {' and '.join(releases)}, which may sort text differently: queries can miss"
        f" rows of {indexes}"
    )
    mixed = [problem] if releases[1:] else []
    return result(evidence, mixed, 'See "Upgrade the operating system" in docs/upgrades.md.')


def collect_tablespaces(node: Node, _: Secrets) -> object:
    """Return the directories that each member lacks, or NOTHING without tablespaces."""
    paths = directories(node)
    members = (member.name for member in node.cluster.postgres_members)
    return ({name: missing(name, paths) for name in members},) if paths else NOTHING


def tablespaces(_: Cluster, lacking: Mapping[str, Sequence[str]]) -> CheckResult:
    """Every member has the directories of all tablespaces. Without one, PostgreSQL stops there.

    Do: See "A tablespace has no directory on a replica" in docs/troubleshooting.md.
    """
    return result(
        "every member has the directories of all tablespaces",
        [f"{name} does not have {', '.join(paths)}" for name, paths in lacking.items() if paths],
        'See "A tablespace has no directory on a replica" in docs/troubleshooting.md.',
    )
