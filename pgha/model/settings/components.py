"""The settings of all components but pgBackRest: types, limits, and rules between them.

group_data/all.py contains their values and explains them.
"""

from ipaddress import IPv4Network
from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from pgha.model.errors import ClusterError
from pgha.model.settings.access import AccessRules, LdapOptions
from pgha.model.settings.databases import Databases, Roles
from pgha.model.settings.schedules import OptionalCalendar
from pgha.model.settings.types import (
    AbsolutePath,
    Component,
    DnsName,
    Effect,
    Package,
    Port,
    RepositoryUrl,
    Url,
    Zone,
)

FixedPort = Annotated[Port, Effect.FIXED]
FixedPath = Annotated[AbsolutePath, Effect.FIXED]
PEM_FILE = "the path of a PEM file, relative to the inventory, or None"


class General(Component, prefix="cluster_", effect=Effect.RELOAD):
    # Patroni, etcd and pgBackRest all accept these characters.
    name: Annotated[str, Effect.FIXED] = Field(
        pattern=r"^[a-z][a-z0-9-]{0,49}$",
        description="up to 50 lower-case letters, digits and dashes, with a letter first",
    )
    client_networks: tuple[IPv4Network, ...] = Field(
        min_length=1, description='a list of networks without host bits, such as ["10.0.0.0/8"]'
    )
    durability: Literal["auto", "quorum", "strict", "async"] = Field(
        description="auto, quorum, strict or async"
    )
    early_failover: bool = Field(description="True or False")
    replace_hanging: bool = Field(description="True or False")
    timing: Annotated[Literal["fast", "relaxed"], Effect.ETCD] = Field(
        description="fast or relaxed"
    )
    primary_zone: Annotated[Zone | None, Effect.PRIMARY] = Field(
        description='the "zone" of a database host, or None'
    )
    standby: Annotated[str, Effect.PARAMETERS] = Field(
        description='the folder of the second site, such as "../lyon", or ""'
    )
    standby_of: Annotated[str, Effect.PARAMETERS] = Field(
        description='the folder of the first site, such as "../paris", or ""'
    )

    @property
    def other_folder(self) -> str:
        return self.standby_of or self.standby

    @model_validator(mode="after")
    def is_one_of_two_sites(self) -> Self:
        if self.standby and self.standby_of:
            raise ClusterError(
                "cluster_standby and cluster_standby_of are both set",
                "Remove one. A database can have two sites, but not three.",
            )
        return self


class Tls(Component, prefix="tls_"):
    """Lifetimes of the CA and of the certificates that it signs, and the one for clients."""

    certificate_days: int = Field(ge=2, le=825, description="2 to 825 days")
    ca_days: int = Field(ge=30, le=36500, description="30 to 36500 days")
    client_names: Annotated[tuple[DnsName, ...], Effect.RELOAD] = Field(
        description='a list of DNS names, such as ["db.example.com"], or []'
    )
    certificate_file: Annotated[str | None, Effect.RELOAD] = Field(description=PEM_FILE)
    key_file: Annotated[str | None, Effect.RELOAD] = Field(description=PEM_FILE)

    @model_validator(mode="after")
    def has_both_files(self) -> Self:
        if bool(self.certificate_file) != bool(self.key_file):
            raise ClusterError(
                "only one of tls_certificate_file and tls_key_file is set",
                "Set both. They can name the same file.",
            )
        return self

    @model_validator(mode="after")
    def ca_outlives_certificates(self) -> Self:
        if self.ca_days <= self.certificate_days:
            raise ClusterError(
                f"tls_ca_days ({self.ca_days}) is not more than"
                f" tls_certificate_days ({self.certificate_days})",
                "Change one of them.",
            )
        return self


class Packages(Component, prefix="packages_"):
    source: Literal["pgdg", "distribution", "none"] = Field(
        description="pgdg, distribution or none"
    )
    pgdg_apt_url: Url
    pgdg_yum_url: RepositoryUrl
    epel_url: RepositoryUrl
    locked: bool = Field(description="True or False")


class Etcd(Component, prefix="etcd_", group="etcd", effect=Effect.ETCD):
    client_port: FixedPort
    peer_port: FixedPort
    data_dir: FixedPath
    heartbeat_ms: int = Field(
        ge=10, le=5000, description="10 to 5000 ms, about the round-trip time between members"
    )
    # etcd does not accept more than 50 s.
    election_ms: int = Field(ge=50, le=50000, description="50 to 50000 ms, 5 to 50 heartbeats")
    # etcd warns about a quota of more than 8 GiB.
    quota_mib: int = Field(ge=64, le=8192, description="64 to 8192 MiB")
    compaction_retention: str = Field(
        pattern=r"^\d+[mh]$", description="a number of minutes or hours, such as 30m or 1h"
    )

    @model_validator(mode="after")
    def election_outlasts_heartbeats(self) -> Self:
        if self.election_ms < 5 * self.heartbeat_ms:
            raise ClusterError(
                f"etcd_election_ms ({self.election_ms}) is less than five times"
                f" etcd_heartbeat_ms ({self.heartbeat_ms})",
                "Change one of them. etcd would refuse to start.",
            )
        return self


class Patroni(Component, prefix="patroni_", group="postgres", effect=Effect.RELOAD):
    """Patroni's timing. The minimum values are Patroni's own: it silently raises lower ones."""

    rest_port: FixedPort
    namespace: Annotated[str, Effect.FIXED] = Field(
        pattern=r"^/[a-z0-9-]+/$", description="a prefix for keys in etcd, such as /service/"
    )
    ttl: int = Field(ge=20, le=600, description="20 to 600 seconds")
    loop_wait: int = Field(ge=1, le=300, description="1 to 300 seconds")
    retry_timeout: int = Field(ge=3, le=300, description="3 to 300 seconds")
    maximum_lag_on_failover: int = Field(ge=0, description="a number of bytes, 0 or more")

    @model_validator(mode="after")
    def loop_fits_into_ttl(self) -> Self:
        needed = self.loop_wait + 2 * self.retry_timeout
        if needed >= self.ttl:
            raise ClusterError(
                f"patroni_loop_wait + 2 * patroni_retry_timeout ({needed} s) is not less than"
                f" patroni_ttl ({self.ttl} s)",
                "Change one of them. A slow etcd could cause a failover.",
            )
        return self


class Postgresql(Component, prefix="postgresql_", group="postgres", effect=Effect.RELOAD):
    version: Annotated[Literal[15, 16, 17, 18, 19], Effect.FIXED] = Field(description="15 to 19")
    port: FixedPort
    data_dir: FixedPath
    wal_dir: Annotated[AbsolutePath | None, Effect.NEXT_START] = Field(
        description="an absolute path with at least two levels, such as /wal/pgwal, or None"
    )
    min_free_mib: Annotated[int, Effect.LATER] = Field(
        ge=0, description="a number of MiB, 0 or more"
    )
    max_slot_wal_keep_mib: int = Field(
        ge=64,
        le=2147483647,  # PostgreSQL's own limit
        description="a number of MiB, 64 or more",
    )
    verify_schedule: Annotated[OptionalCalendar, Effect.LATER]
    verify_mib_per_second: Annotated[int, Effect.LATER] = Field(
        ge=1, le=1024, description="a number of MiB from 1 to 1024"
    )
    parameters: Annotated[dict[str, str | int | float | bool], Effect.PARAMETERS] = Field(
        description="names and values as in postgresql.conf: text, numbers, True or False"
    )
    roles: Annotated[Roles, Effect.OBJECTS]
    databases: Annotated[Databases, Effect.OBJECTS]
    manual_grants: Annotated[dict[str, tuple[str, ...]], Effect.LATER] = Field(
        description='a list for each role, such as {"dba": ["SUPERUSER"]}'
    )
    access_rules: AccessRules
    ldap: LdapOptions
    packages: Annotated[tuple[Package, ...], Effect.LATER] = Field(
        description='a list of packages, such as ["postgresql-18-hypopg"]'
    )

    @property
    def directories(self) -> dict[str, str]:
        """Return the directories of the data and of the WAL, by setting."""
        wal = {"postgresql_wal_dir": self.wal_dir} if self.wal_dir else {}
        return {"postgresql_data_dir": self.data_dir, **wal}


class Haproxy(Component, prefix="haproxy_", group="haproxy", effect=Effect.RELOAD):
    rw_port: Annotated[Port, Effect.ADDRESS]
    ro_port: Annotated[Port, Effect.ADDRESS]
    reports_port: Port
    delayed_port: Port
    health_port: Port | None = Field(description="a port from 1 to 65535, or None")
    stats_port: Port
    check_ms: int = Field(ge=100, le=60000, description="100 to 60000 ms")
    virtual_ip: Annotated[str | None, Effect.ADDRESS] = Field(
        description="an IPv4 address that no host has, such as 192.0.2.30, or None"
    )
    ro_max_lag_mib: int = Field(ge=1, description="a number of MiB, 1 or more")
    ro_fallback: Literal["primary", "none"] = Field(description="primary or none")
    max_connections: int = Field(ge=10, le=1_000_000, description="10 to 1000000 connections")


class Pgbouncer(Component, prefix="pgbouncer_", group="haproxy", effect=Effect.RELOAD):
    port: Annotated[Port, Effect.ADDRESS]
    pool_size: int = Field(ge=1, le=10000, description="1 to 10000 connections")
    query_wait_seconds: int = Field(ge=1, le=3600, description="1 to 3600 seconds")
    reset_connections: bool = Field(description="True or False")
    lifetime_seconds: int = Field(ge=10, le=86400, description="10 to 86400 seconds")


class Monitoring(Component, prefix="monitoring_", effect=Effect.RELOAD):
    networks: tuple[IPv4Network, ...] = Field(
        description='a list of networks without host bits, such as ["10.2.0.0/24"], or []'
    )
    page_networks: tuple[IPv4Network, ...] = Field(
        description='a list of networks without host bits, such as ["10.2.0.0/24"], or []'
    )
    retention_days: int = Field(ge=1, le=3650, description="1 to 3650 days")
    alertmanager_file: str = Field(
        description='the path of an alertmanager.yml, relative to the inventory, or ""'
    )


class Verify(Component, prefix="verify_"):
    """Limits and output format of the health checks."""

    max_lag_mib: int = Field(ge=1, description="a number of MiB, 1 or more")
    max_backup_age_hours: int = Field(ge=1, description="a number of hours, 1 or more")
    max_restore_test_age_days: int = Field(ge=1, description="a number of days, 1 or more")
    max_archive_backlog_mib: int = Field(ge=1, description="a number of MiB, 1 or more")
    max_archive_backlog_minutes: int = Field(ge=1, description="a number of minutes, 1 or more")
    format: Literal["table", "json"] = Field(description="table or json")
