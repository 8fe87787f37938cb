"""The settings of pgBackRest, and those for cloning a cluster."""

from ipaddress import IPv4Address
from itertools import permutations
from typing import Annotated, Any, Literal, Self

from pydantic import BaseModel, Discriminator, Field, Tag, field_validator, model_validator

from pgha.agents.seals import store as seals
from pgha.model.errors import ClusterError
from pgha.model.settings.repositories import MAIN, TYPES, AnyRepository, Posix, Repository
from pgha.model.settings.schedules import Calendar, OptionalCalendar
from pgha.model.settings.stores import AnyBucket, AnyStore
from pgha.model.settings.types import AbsolutePath, Component, Effect, Port


class Pgbackrest(Component, prefix="pgbackrest_", group="pgbackrest"):
    """Repositories, retention, and schedules of backups and their checks."""

    transport: Annotated[Literal["ssh", "tls"], Effect.RELOAD] = Field(description="ssh or tls")
    tls_port: Annotated[Port, Effect.RELOAD]
    repository_path: Annotated[AbsolutePath, Effect.CONFIRMED]
    bucket: Annotated[AnyBucket | None, Effect.RELOAD] = Field(
        description='a bucket as in "Create a cluster with a bucket" in docs/bucket.md, or None'
    )
    retention_days: int = Field(ge=1, le=9999, description="1 to 9999 days")
    full_schedule: Calendar
    diff_schedule: OptionalCalendar
    incr_schedule: OptionalCalendar
    repositories: tuple[AnyRepository, ...] = Field(
        description='a list as in "Add a repository" in docs/backups.md, or []'
    )
    unprotected: tuple[str, ...] = Field(description='names of repositories, such as ["main"]')
    process_max: int | None = Field(ge=1, le=999, description="1 to 999 processes, or None")
    check_schedule: Calendar
    verify_schedule: OptionalCalendar
    restore_test_schedule: Calendar
    # It contains PostgreSQL's socket, whose path can have up to 107 bytes.
    restore_test_path: AbsolutePath = Field(
        max_length=80, description="an absolute path with two levels or more, up to 80 characters"
    )
    restore_test_query: str = Field(description='a query with a known result, or ""')
    restore_test_expected: str = Field(
        description="the result of that query, as psql -At prints it"
    )
    metrics_path: AbsolutePath

    @property
    def all_repositories(self) -> tuple[Repository, ...]:
        """Return all repositories in the order of pgBackRest's numbers, from 1 on."""
        directory: dict[str, Any] = {"type": "posix", "path": self.repository_path}
        store = self.bucket.model_dump(exclude_unset=True) if self.bucket else directory
        main = TYPES[store["type"]](
            **store,
            name=MAIN,
            retention_days=self.retention_days,
            full_schedule=self.full_schedule,
            diff_schedule=self.diff_schedule,
            incr_schedule=self.incr_schedule,
            verify_schedule=self.verify_schedule,
        )
        return (main, *self.repositories)

    @property
    def sealed(self) -> dict[int, Posix]:
        """Return the repositories whose files root seals, by number."""
        return {
            number: each
            for number, each in enumerate(self.all_repositories, 1)
            if isinstance(each, Posix) and each.name not in self.unprotected
        }

    @property
    def view_folders(self) -> dict[int, str]:
        """Return where each sealed repository has its earlier states."""
        return {n: f"{each.path}/{seals.NAME}/{seals.VIEWS}" for n, each in self.sealed.items()}

    @property
    def location(self) -> str:
        """Return where repository 1 is."""
        return self.bucket.url if self.bucket else self.repository_path

    def workers(self, cores: int) -> int:
        """Return pgBackRest's process-max for a host: half of its cores, but at least two.

        A single process cannot transfer one file while it compresses another.
        """
        return self.process_max or max(2, cores // 2)

    @field_validator("repositories")
    @classmethod
    def names_are_unique(cls, value: tuple[Repository, ...]) -> tuple[Repository, ...]:
        names = [MAIN, *(repository.name for repository in value)]
        if duplicates := [name for name in names if names.count(name) > 1]:
            raise ClusterError(
                f"two repositories have the name {duplicates[0]}",
                f"Use unique names. The one in pgbackrest_repository_path is always {MAIN}.",
            )
        return value

    @model_validator(mode="after")
    def unprotected_repositories_exist(self) -> Self:
        names = [MAIN, *(repository.name for repository in self.repositories)]
        if unknown := [name for name in self.unprotected if name not in names]:
            raise ClusterError(
                f"pgbackrest_unprotected has {unknown[0]}, which is not the name of a repository",
                f"Use only these names: {', '.join(names)}.",
            )
        return self

    @model_validator(mode="after")
    def directories_are_separate(self) -> Self:
        paths = {
            "pgbackrest_restore_test_path": self.restore_test_path,
            "pgbackrest_repository_path": self.repository_path,
        }
        for repository in self.repositories:
            if isinstance(repository, Posix):
                paths[f"the path of repository {repository.name}"] = repository.path
        for (inner, path), (outer, parent) in permutations(paths.items(), 2):
            if f"{path}/".startswith(f"{parent}/"):
                raise ClusterError(
                    f"{inner} ({path}) is inside {outer} ({parent})",
                    "Use separate directories, because each one is cleaned up on its own.",
                )
        return self


Stanza = Annotated[str, Field(pattern=r"^[a-z][a-z0-9-]{0,49}$")]
PublicKey = Annotated[
    str, Field(pattern=r"^(ssh-ed25519|ecdsa-sha2-nistp(256|384|521)|ssh-rsa) [A-Za-z0-9+/]+=*$")
]


class Reader(BaseModel, extra="forbid", frozen=True):
    """A host of another cluster that may read this cluster's repository.

    + name: identifies the key in authorized_keys
    + address: the host connects from it
    + key: the public SSH key of its user postgres
    """

    name: str = Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9.-]*$")
    address: IPv4Address
    key: PublicKey


class Source(BaseModel, extra="forbid", frozen=True):
    """The repository that this cluster can be cloned from, on another cluster's repository host.

    + stanza: the other cluster's name
    + address, host_key: of its repository host
    + repository: its number there
    """

    stanza: Stanza
    address: IPv4Address
    ssh_port: Port = 22
    host_key: PublicKey
    repository: int = Field(default=1, ge=1, le=256)

    @property
    def known_host(self) -> str:
        """The repository host's line in known_hosts."""
        host = f"{self.address}" if self.ssh_port == 22 else f"[{self.address}]:{self.ssh_port}"
        return f"{host} {self.host_key}"

    @property
    def label(self) -> str:
        return f"{self.stanza} at {self.address}"


class DirectSource(BaseModel, extra="forbid", frozen=True):
    """The repository that this cluster can be cloned from, which it reads with keys of its own."""

    stanza: Stanza
    store: AnyStore

    @property
    def repository(self) -> int:
        return 1

    @property
    def label(self) -> str:
        return f"{self.stanza} in {self.store.path} ({self.store.type})"


def _kind_of_source(value: Any) -> str:
    has_store = "store" in value if isinstance(value, dict) else isinstance(value, DirectSource)
    return "direct" if has_store else "host"


AnySource = Annotated[
    Annotated[Source, Tag("host")] | Annotated[DirectSource, Tag("direct")],
    Discriminator(_kind_of_source),
]


class Clone(Component, prefix="clone_", group="pgbackrest"):
    """Clones: who may read this cluster's repository, and which cluster this one is cloned from."""

    readers: tuple[Reader, ...] = Field(
        description='a list as in "Clone a cluster" in docs/clone.md, or []'
    )
    source: AnySource | None = Field(
        description='a repository as in "Clone a cluster" in docs/clone.md, or None'
    )
