"""The programs of a cluster: the oldest versions that work, and what older ones lack.

A deploy reads the installed versions. It refuses a program that is too old, and uses only what the
installed version supports. `make reference` writes these tables into docs/platforms.md.
"""

import re
from collections.abc import Mapping
from enum import Enum

from pgha.model.errors import ClusterError
from pgha.model.systems.platforms import Platform


class Program(Enum):
    """A program, its packages on Debian and Enterprise Linux, and the oldest version that works.

    + newer: the oldest version for a major version of PostgreSQL, where that needs a newer one
    """

    POSTGRESQL = "PostgreSQL", "postgresql-{}", "postgresql{}-server", "15"
    # 4.0 added quorum commit. Before 4.0.7, Patroni takes PostgreSQL 18's I/O workers for clients.
    PATRONI = "Patroni", "patroni", "patroni", "4.0", {18: "4.0.7", 19: "4.0.7"}
    ETCD = "etcd", "etcd-server", "etcd", "3.4"
    HAPROXY = "HAProxy", "haproxy", "haproxy", "1.8"
    # Before 1.22, PgBouncer does not notice that DISCARD ALL removes its prepared statements.
    PGBOUNCER = "PgBouncer", "pgbouncer", "pgbouncer", "1.22"
    # 2.54 added backup-standby=prefer.
    PGBACKREST = "pgBackRest", "pgbackrest", "pgbackrest", "2.54", {18: "2.55", 19: "2.59.1"}
    POSTGRES_EXPORTER = (
        "postgres_exporter", "prometheus-postgres-exporter", "postgres_exporter", "0.11",
    )  # fmt: skip

    def __init__(
        self, title: str, debian: str, el: str, oldest: str, newer: Mapping[int, str] | None = None
    ) -> None:
        self.title, self.debian, self.el, self.oldest = title, debian, el, oldest
        self.newer = newer or {}

    def package(self, platform: Platform) -> str:
        name = self.debian if platform.is_debian else self.el
        return name.format(platform.postgresql_version)


# The newest release series that the tests have run with. pgha depends on details of these programs
# that a new series may change. CONTRIBUTING.md lists them.
TESTED = {Program.POSTGRESQL: "19", Program.PATRONI: "4.1", Program.PGBOUNCER: "1.26"}
NEWER_HINT = (
    'Newer packages are in PGDG\'s repository (packages_source = "pgdg"), and in newer releases of'
    " the operating system."
)
UNTESTED_HINT = "Update pgha, or run `pgha drill all` on a test cluster with the same versions."


class Feature(Enum):
    """What not every version of a program supports.

    + since: the first version that has it, after those of older branches that received it, too.
      Debian's updates keep the version and have a revision, such as "+deb13u3"
    + without: what is different without it. A version without it is vulnerable if this names a CVE
    """

    QUORUM_VALIDATION = (
        Program.PATRONI, ("4.1.5",),
        "Patroni's validation rejects quorum commit, so a deploy ignores this one error",
    )  # fmt: skip
    PASSWORD_UPDATE = (
        Program.PATRONI, ("4.0.8", "4.1.1"),
        "when the replication password changes, all replicas reconnect to the primary",
    )  # fmt: skip
    SLOT_RENEWAL = (
        Program.PATRONI, ("4.0.10", "4.1.4"),
        "a service replaces the replication slots of replicas that have lagged too far",
    )  # fmt: skip
    QUIET_HEALTH_CHECKS = (
        Program.PATRONI, ("4.1.5",),
        "Patroni does not log requests for a switchover, since it would log each health check, too",
    )  # fmt: skip
    SECOND_SITE = Program.PATRONI, ("4.1",), "a cluster cannot have a second site"
    STRICT_MEMBERS = (
        Program.PATRONI, ("4.2",),
        "with `strict` durability and no replica, anything else that streams WAL confirms commits,"
        " such as a second site or a subscriber; the check `gate` warns",
    )  # fmt: skip
    LSN_FORMAT = (
        Program.PATRONI, ("4.2",),
        "with PostgreSQL 19, a former primary runs `pg_rewind` after some switchovers, although its"
        " data has not diverged",
    )  # fmt: skip
    RETRIED_REQUESTS = (
        Program.PGBACKREST, ("2.57",), "a request fails if the bucket limits the rate (HTTP 429)",
    )  # fmt: skip
    DOTTED_BUCKETS = Program.PGBACKREST, ("2.58",), "the name of a bucket in S3 cannot have dots"
    AZURE_IDENTITY = Program.PGBACKREST, ("2.58",), "Azure needs a key, not a managed identity"
    MANY_VERSIONS = (
        Program.PGBACKREST, ("2.59.2",),
        "`--as-of` cannot read a bucket in S3 that has been in use for more than some hours",
    )  # fmt: skip
    ERROR_STATUS = (
        Program.HAPROXY, ("2.4",),
        "HAProxy cannot distinguish a member that is not the primary from one that does not answer:"
        " after three failed checks, it ends the sessions of both",
    )  # fmt: skip
    METRICS = Program.HAPROXY, ("2.4",), "HAProxy exports no metrics"
    INIT_STATE = (
        Program.HAPROXY, ("3.1",),
        "if Patroni hangs on the primary during a reload, writes may briefly reach a replica",
    )  # fmt: skip
    TRANSACTION_IDS = (
        Program.POSTGRES_EXPORTER, ("0.14",),
        "the alert `TransactionIdsRunOut` cannot fire",
    )  # fmt: skip
    SLOT_STATUS = (
        Program.POSTGRES_EXPORTER, ("0.16",),
        "the alert `SlotLost` cannot fire; `pgha check` still reports lost slots",
    )  # fmt: skip
    TRACKED_PARAMETERS = (
        Program.PGBOUNCER, ("1.26",),
        "a deploy has to tell PgBouncer that each client keeps its own `search_path` and"
        " `default_transaction_read_only`",
    )  # fmt: skip
    ROLE_LIMITS = (
        Program.PGBOUNCER, ("1.24",),
        "a pooled client gets an error instead of waiting if its role has reached its"
        " `connection_limit`",
    )  # fmt: skip
    SAFE_LOGIN = (
        Program.PGBOUNCER, ("1.24.1-1+deb13u3", "1.26.1"),
        "clients can stop PgBouncer without a login (CVE-2026-6668, CVE-2026-19888,"
        " CVE-2026-107349)",
    )  # fmt: skip
    SINGLE_STARTUP = (
        Program.PGBOUNCER, ("1.26.1",),
        "the password of a user in PgBouncer's `auth_file` lets a client log in as any other"
        " (CVE-2026-107350); pgha puts no usable password there",
    )  # fmt: skip
    SEPARATE_CLIENTS = (
        Program.PGBOUNCER, ("1.26.2",),
        "a pooled client can run SQL as another role (CVE-2026-145683), and PgBouncer can crash"
        " (CVE-2026-145684, CVE-2026-145687)",
    )  # fmt: skip
    COMPLETE_AUTHENTICATION = (
        Program.ETCD, ("3.4.44", "3.5.30", "3.6.11"),
        "clients can bypass etcd's authentication (CVE-2026-33343, CVE-2026-33413)",
    )  # fmt: skip
    HANDSHAKE_TIMEOUT = (
        Program.ETCD, ("3.5.33", "3.6.14", "3.7.1"),
        "connections that never finish their TLS handshake exhaust etcd's memory (CVE-2026-73500)",
    )  # fmt: skip

    def __init__(self, program: Program, since: tuple[str, ...], without: str) -> None:
        self.program, self.since, self.without = program, since, without

    @property
    def cves(self) -> list[str]:
        return re.findall(r"CVE-\d+-\d+", self.without)

    @property
    def limit(self) -> str:
        return f"before {self.program.title} {self.since[-1]}, {self.without}"

    def is_in(self, version: str) -> bool:
        own = _release(version)
        *branches, newest = map(_release, self.since)
        return own >= newest or any(own[0][:2] == r[0][:2] and own >= r for r in branches)


def numbers(version: str) -> tuple[int, ...]:
    """Return a package's version without epoch and revision: (4, 1, 5) for "1:4.1.5-2~deb13u1"."""
    match = re.match(r"(?:\d+:)?(\d+(?:\.\d+)*)", version)
    return tuple(map(int, match[1].split("."))) if match else ()


def _release(version: str) -> tuple[tuple[int, ...], tuple[int, ...]]:
    """Return a version's numbers, and those of Debian's update: (13, 3) for "1.24.1-1+deb13u3"."""
    update = re.search(r"\+deb(\d+)u(\d+)$", version)
    return numbers(version), tuple(map(int, update.groups())) if update else ()


def untested(platform: Platform, packages: Mapping[str, str]) -> list[str]:
    """Return a sentence for each program that is newer than any tested one.

    + packages: their versions by name
    """
    sentences = []
    for program, series in TESTED.items():
        version, newest = numbers(packages.get(program.package(platform), "")), numbers(series)
        if version[: len(newest)] > newest:
            name = f"{program.title} {'.'.join(map(str, version))}"
            sentences.append(f"{name} is newer than {series}, the newest that pgha is tested with")
    return sentences


def refuse_old(host: str, platform: Platform, packages: Mapping[str, str]) -> None:
    """Refuse (ClusterError) a program that is too old for this cluster.

    + packages: the versions of the packages that the host has, or will get, by name
    """
    for program in Program:
        package = program.package(platform)
        version = packages.get(package)
        needed = program.newer.get(platform.postgresql_version, program.oldest)
        if version and numbers(version) < numbers(needed):
            raise ClusterError(
                f"{package} {version} on {host} is too old: a cluster with PostgreSQL"
                f" {platform.postgresql_version} needs {program.title} {needed} or newer",
                NEWER_HINT,
            )
