"""What a single run can be given with `--data`, such as candidate=node2."""

from typing import Literal, Self

from pydantic import Field, model_validator

from pgha.model.errors import ClusterError
from pgha.model.settings.types import Component
from pgha.model.tasks import option


class Options(Component, prefix=""):
    """The options of all scripts; each one is None unless it is given.

    + title: what it does, in the help of `pgha`
    + description: its values, in errors
    """

    # deploy.py
    phases: str | None = Field(
        None,
        title="Only these phases, such as etcd,patroni.",
        description="phases, separated by commas",
    )
    replaced_hosts: str | None = Field(
        None,
        title="Hosts that were installed again, and have other SSH keys.",
        description="names of hosts, separated by commas",
    )
    new_repository: Literal["yes"] | None = Field(
        None,
        title="Create a new repository, because the old one is lost or its path has changed.",
        description="yes, or leave it out",
    )
    restarts: Literal["later"] | None = Field(
        None,
        title="Restart PostgreSQL later, even if a changed parameter needs it.",
        description="later, or leave it out",
    )
    new_data: str | None = Field(
        None,
        title="Hosts whose data directory is empty, because the disk is new.",
        description="names of hosts, separated by commas",
    )
    drop: str | None = Field(
        None,
        title="Drop these databases, which the settings mark as absent.",
        description="names of databases, separated by commas",
    )
    bootstrap: Literal["empty"] | None = Field(
        None,
        title="Create an empty cluster, although there are backups of one.",
        description="empty, or leave it out",
    )
    rotate: str | None = Field(None, description="all, or names of passwords, separated by commas")
    new_passphrase: Literal["yes"] | None = Field(None, description="yes, or leave it out")
    ca: Literal["prepare", "replace"] | None = Field(None, description="prepare or replace")
    renew: Literal["certificates"] | None = Field(None, description="certificates, or leave it out")
    # day2/
    candidate: str | None = Field(None, description="the name of a database host")
    force: Literal["yes"] | None = Field(
        None,
        title="Do not wait for the old primary, such as for its checkpoint. All its sessions end.",
        description="yes, or leave it out",
    )
    anyway: Literal["yes"] | None = Field(
        None,
        title="Go on although a test predicts trouble. What could lose data is still refused.",
        description="yes, or leave it out",
    )
    secrets: str | None = Field(None, description="names of passwords, separated by commas")
    role: str | None = Field(None, description="the name of a role")
    secret: str | None = Field(None, description="the name of a secret")
    into: str | None = Field(
        None,
        title="Add the cluster to this folder, for a Prometheus that monitors several.",
        description="a folder",
    )
    fault: str | None = Field(None, description="the name of a fault, or all")
    confirm: str | None = Field(
        None,
        title="The name of the cluster, so that this does not ask for it.",
        description="the name of the cluster",
    )
    # Upgrades.
    reboot: Literal["yes"] | None = Field(
        None,
        title="Also upgrade the kernel and all other packages, and reboot the hosts that need it.",
        description="yes, or leave it out",
    )
    major: Literal[18, 19] | None = Field(
        None, title="Upgrade PostgreSQL to this major version.", description="18 or 19"
    )
    lose_unlogged_rows: Literal["yes"] | None = Field(
        None,
        title="With --major: accept that unlogged tables are empty afterwards.",
        description="yes, or leave it out",
    )
    reboot_host: str | None = Field(None, description="the name of a host")
    max_transaction_seconds: int | None = Field(
        None,
        ge=1,
        title="Refuse to start while a transaction is older than this; by default, 60.",
        description="a number of seconds, 1 or more",
    )
    # Leaving.
    leaving: str | None = Field(None, description="names of hosts, separated by commas")
    leaving_group: Literal["postgres", "etcd", "haproxy", "pgbackrest"] | None = Field(
        None, description="postgres, etcd, haproxy or pgbackrest"
    )
    delete_backups: Literal["yes"] | None = Field(
        None,
        title='Also delete all backups. Confirm this with "NAME and its backups".',
        description="yes, or leave it out",
    )
    # Restores.
    target: str | None = Field(None, description="a recovery target, as in docs/restore.md")
    repository: str | None = Field(
        None,
        title="The repository, if there are several. main-1 is main with its first passphrase.",
        description="the name of a repository",
    )
    as_of: str | None = Field(
        None,
        title="Read the repository as it was at this time, before backups were deleted.",
        description='a time, such as "2026-03-01 14:30+01:00"',
    )
    timeline: int | None = Field(
        None,
        ge=1,
        title="Follow this timeline, such as one that a restore has abandoned.",
        description="the number of a timeline, such as 2",
    )
    database: str | None = Field(
        None,
        title="The database, if it is not the first one of the settings.",
        description="the name of a database",
    )
    tables: str | None = Field(None, description="names of tables, separated by commas")
    load: Literal["yes"] | None = Field(
        None,
        title="Also load the tables into a new schema of the live database.",
        description="yes, or leave it out",
    )

    @property
    def rotates(self) -> bool:
        """Return whether this run replaces passwords, the passphrase or the CA."""
        return self.rotate is not None or self.ca is not None or self.new_passphrase is not None

    @model_validator(mode="after")
    def rotations_run_all_phases(self) -> Self:
        """Refuse phases that would deploy new secrets to some services only."""
        if self.rotates and self.phases is not None:
            raise ClusterError(
                f"cannot rotate secrets in a run with {option('phases')}",
                "Leave it out. Otherwise, some services would keep the old secrets.",
            )
        return self
