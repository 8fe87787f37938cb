"""What prevents an adoption. Each function raises ClusterError."""

import re
from collections.abc import Mapping

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.procedures.adopt import OldHost, OldServer, clients
from pgha.model.procedures.adopt.settings import beside_backups
from pgha.model.systems.platforms import Platform

OLDEST = 15
IMPORT = "Deploy a new cluster, and move the databases with `pgha import`."
INSTEAD = "You can also move the databases to a new cluster with `pgha import`."


def server_of(name: str, old: OldHost) -> OldServer:
    """Return the PostgreSQL of a host, if an adoption can stop it and start it again."""
    if old["servers"] != 1:
        raise ClusterError(
            f"{name} runs {old['servers']} PostgreSQL servers" if old["servers"]
            else f"{name} runs no PostgreSQL",
            f"An adoption needs exactly one running server. {INSTEAD}",
        )  # fmt: skip
    if not old["unit"]:
        raise ClusterError(
            f"PostgreSQL on {name} is not run by a systemd service",
            f"Start it with its service, so that an undo can do the same. {INSTEAD}",
        )
    server = old["server"]
    if server is None:
        raise ClusterError(
            f"could not log in to PostgreSQL on {name} as postgres",
            "Add `local all postgres peer` at the top of its pg_hba.conf, and reload it.",
        )
    if server["version"] < OLDEST:
        raise ClusterError(
            f"{name} runs PostgreSQL {server['version']}, and a cluster needs {OLDEST} or newer",
            IMPORT,
        )
    if (size := server["running"]["wal_segment_size"]) != "16MB":
        raise ClusterError(f"PostgreSQL on {name} has WAL segments of {size}, not 16MB", IMPORT)
    if old["patronictl"] and old["members"] is None:
        raise ClusterError(
            f"`{' '.join(old['patronictl'])} list` fails on {name}",
            "Repair the old cluster first: the user postgres must be able to run this.",
        )
    return server


def primary_of(cluster: Cluster, platform: Platform, hosts: Mapping[str, OldHost]) -> str:
    """Return the name of the host whose PostgreSQL becomes the primary of the cluster."""
    servers = {
        member.name: server_of(member.name, hosts[member.name])
        for member in cluster.postgres_members
        if hosts[member.name]["servers"]
    }
    primaries = [name for name, server in servers.items() if not server["in_recovery"]]
    if len(primaries) != 1:
        raise ClusterError(
            f"{' and '.join(primaries)} each run a primary" if primaries
            else "no host of the group postgres runs a primary",
            "The inventory needs the server to adopt, and no other one. Hosts that become new"
            " replicas must not run PostgreSQL.",
        )  # fmt: skip
    primary = primaries[0]
    for name, server in servers.items():
        _require_settings(cluster, platform, name, hosts[name], server)
        is_member = hosts[name]["patronictl"] and hosts[primary]["patronictl"]
        if name != primary and not (
            is_member and server["identifier"] == servers[primary]["identifier"]
        ):
            raise ClusterError(
                f"PostgreSQL on {name} is not in one Patroni cluster with {primary}",
                "Stop it, and move its data away: the host then becomes a new replica.",
            )
    _require_members(cluster, hosts[primary])
    for member in cluster.hosts:
        _require_host(cluster, member.name, hosts[member.name], hosts[primary], servers[primary])
        clients.refuse_routers(member, hosts[member.name], bool(hosts[primary]["patronictl"]))
    for each in cluster.backup_hosts:
        _require_own_repository(cluster, each.name, hosts[each.name], servers[primary])
    return primary


def _require_settings(
    cluster: Cluster, platform: Platform, name: str, old: OldHost, server: OldServer
) -> None:
    settings, running = cluster.postgresql, server["running"]
    for setting, wanted, found in (
        ("postgresql_version", settings.version, server["version"]),
        ("postgresql_port", settings.port, int(running["port"])),
        ("postgresql_data_dir", settings.data_dir, running["data_directory"].rstrip("/")),
    ):
        if wanted != found:
            raise ClusterError(
                f"{setting} is {wanted}, but PostgreSQL on {name} has {found}",
                "Correct the setting. It must be the same on all members.",
            )
    if old["bin"] != platform.postgresql_bin:
        raise ClusterError(
            f"PostgreSQL on {name} is installed in {old['bin']}, not in {platform.postgresql_bin}",
            f"Only the packages of Debian, Ubuntu and PGDG can be adopted. {IMPORT}",
        )


def _require_members(cluster: Cluster, primary: OldHost) -> None:
    """A member that stays with the old Patroni could become a second primary."""
    if primary["is_paused"]:
        raise ClusterError(
            "the old Patroni cluster is paused", "End its maintenance with `patronictl resume`."
        )
    addresses = [member.address for member in cluster.postgres_members]
    for member in primary["members"] or ():
        if member["address"] not in addresses:
            raise ClusterError(
                f"the member {member['name']} ({member['address']}) is not in the group postgres",
                "Add it to the inventory with this address, or remove it from the old cluster.",
            )
        if member["state"] not in ("running", "streaming"):
            raise ClusterError(
                f"the member {member['name']} is {member['state']}",
                "Repair it, or remove it from the old cluster.",
            )


def _require_host(
    cluster: Cluster, name: str, old: OldHost, primary: OldHost, server: OldServer
) -> None:
    host = cluster.host(name)
    if old["release"] != primary["release"]:
        raise ClusterError(
            f"{name} runs {old['release']}, but the primary runs {primary['release']}",
            "Install the same release on all hosts. Another C library sorts text differently.",
        )
    if not old["has_tar"]:
        raise ClusterError(
            f"{name} lacks tar, with which an adoption saves the old files",
            "Run `sudo dnf install tar` on all hosts.",  # Debian always has it
        )
    available = {*map(_normalized, old["locales"])}
    missing = sorted(each for each in server["locales"] if _normalized(each) not in available)
    if missing and (host.is_postgres or host.is_repository):
        raise ClusterError(
            f"{name} lacks the locale {', '.join(missing)}, which the databases need",
            "Install it on all database hosts and on the repository host: with the packages locales"
            " and `dpkg-reconfigure locales`, or with glibc-langpack-… on Enterprise Linux.",
        )
    if host.is_etcd and "etcd" in old["active"] and not primary["patronictl"]:
        raise ClusterError(
            f"{name} runs an etcd that has nothing to do with this PostgreSQL",
            "Put other hosts into the group etcd.",
        )
    if old["virtual_ips"] and not (
        host.is_haproxy and old["virtual_ips"] == [cluster.haproxy.virtual_ip]
    ):
        raise ClusterError(
            f"keepalived on {name} has the address {', '.join(old['virtual_ips'])}, and the"
            " cluster's firewall would keep its hosts from agreeing on it",
            "Set haproxy_virtual_ip to it, with its hosts in the group haproxy, or stop it.",
        )


def _require_own_repository(cluster: Cluster, name: str, old: OldHost, server: OldServer) -> None:
    """The cluster takes over pgBackRest on this host, and may delete what is in its directory."""
    path = cluster.pgbackrest.repository_path
    for stanza, systems in old["stanzas"].items():
        if server["identifier"] not in systems and (systems or len(old["stanzas"]) > 1):
            raise ClusterError(
                f"pgBackRest on {name} has the stanza {stanza}, whose backups would stop",
                "Use another repository host. If no other database needs this stanza, remove its"
                " section from pgBackRest's configuration.",
            )
    # An adoption that was undone has left the cluster's own stanza.
    others = {*old["archives"]} - ({cluster.stanza} if old["flags"] else set())
    if others and not cluster.pgbackrest.bucket:
        raise ClusterError(
            f"{path} on {name} has your old backups of {', '.join(sorted(others))}",
            f'Add this to group_data/all.py: pgbackrest_repository_path = "{beside_backups(path)}"',
        )


def _normalized(locale: str) -> str:
    return re.sub(r"\.utf-?8", ".utf8", locale, flags=re.IGNORECASE)
