"""Two clusters that hold the same database: what they must have in common, and what not.

The *first* site existed before, and has the setting cluster_standby. The *second* one has
cluster_standby_of. Either can be the one that *writes*, while the other one *follows*. Deploys
never change that: see pgha/agents/site_guard.
"""

import hashlib
from dataclasses import replace
from itertools import product
from typing import Any

from pgha.agents.site_guard.protocol import KEY
from pgha.model.cluster import ARCHIVE_GET, Cluster
from pgha.model.errors import ClusterError
from pgha.model.inventory import slot_name
from pgha.model.secrets import Secrets

SLOT = "pgha_site"
# They are stored in the database, and so are those of all roles.
SHARED_PASSWORDS = ("superuser", "replication", "rewind")
SHARED_SETTINGS = ("version", "roles", "databases")
SETUP_HINT = 'See "Add a second site" in docs/sites.md.'


def link(cluster: Cluster, other: Cluster, other_ca: str) -> Cluster:
    """Return the cluster with its other site; raises ClusterError if the two cannot be a pair."""
    name = other.general.name
    if name == cluster.general.name:
        raise ClusterError(
            f"both sites have the cluster_name {name}",
            "Give the second site a name of its own. Two sites must not write to one stanza.",
        )
    for own, theirs in product(cluster.hosts, other.hosts):
        if slot_name(own.name) == slot_name(theirs.name):
            raise ClusterError(
                f"{own.name} has the name of the host {theirs.name} of {name}",
                "Rename the host of the second site. A primary would take it for its own replica,"
                " and commits would not wait for that.",
            )
        if own.address == theirs.address:
            raise ClusterError(
                f"{own.name} has the address of {theirs.name} of {name} ({own.address})",
                "Each site needs hosts of its own.",
            )
    return replace(cluster, other=other, other_ca=other_ca)


def differences(cluster: Cluster) -> list[str]:
    """Return the settings that differ between the sites, although they describe one database."""
    other = cluster.other or cluster
    own, theirs = vars(cluster.postgresql), vars(other.postgresql)
    names = [f"postgresql_{name}" for name in SHARED_SETTINGS if own[name] != theirs[name]]
    is_same_wal = cluster.has_logical_replication == other.has_logical_replication
    return names if is_same_wal else [*names, "postgresql_parameters.wal_level"]


def with_shared_passwords(cluster: Cluster, own: Secrets, other: Secrets) -> Secrets:
    """Return the secrets with the database's passwords, which are those of the first site.

    That takes only passwords of new roles from the second one, which has created them meanwhile.
    """
    roles = {name: other.roles[name] for name in cluster.password_roles if name in other.roles}
    if cluster.general.standby_of:
        passwords = {name: vars(other)[name] for name in SHARED_PASSWORDS}
        new = replace(own, **passwords, roles={**own.roles, **roles})
    else:
        new = replace(own, roles={**roles, **own.roles})
    return own if new == own else replace(new, generation=own.generation + 1)


def fingerprint(ca_certificate: str) -> str:
    return hashlib.sha256(ca_certificate.encode()).hexdigest()[:16]


def dynamic_configuration(cluster: Cluster) -> dict[str, Any]:
    """Return what Patroni's dynamic configuration says about the other site, in either role."""
    if not (other := cluster.other):
        return {}
    addresses = [member.address for member in other.postgres_members]
    source = {  # becomes standby_cluster while this site follows
        "host": ",".join(addresses),
        "port": other.postgresql.port,
        "primary_slot_name": SLOT,
        "restore_command": f'{ARCHIVE_GET} %f "%p" site',
        "create_replica_methods": ["pgbackrest", "other_site", "basebackup"],
    }
    return {
        "slots": {SLOT: {"type": "physical", "cluster_type": "primary"}},
        KEY: {
            "members": [f"{address}:{other.patroni.rest_port}" for address in addresses],
            "source": source,
            "trusts": fingerprint(cluster.other_ca),
        },
    }
