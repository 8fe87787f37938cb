"""Whether some secrets belong to some hosts. Both have the same random ID if they do.

A deploy writes the ID to the hosts, and only then to the secrets. So secrets with an ID that no
host has are those of another cluster, wherever a run was killed.

Secrets have no ID if a version before 0.7 or a person has written them. They belong to the hosts
that trust their CA. Empty hosts take only secrets with `id: new`: no cluster has those.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from pgha.model.errors import ClusterError
from pgha.model.secrets import NEW, Secrets, ca_rotation
from pgha.model.tasks import option
from pgha.model.tls import DIRECTORY

FILE = f"{DIRECTORY}/secrets-id"
SEPARATE = (
    'If both clusters have used these secrets, see "Separate two clusters" in docs/pyinfra.md.'
    f" If no other cluster has them, write `id: {NEW}` in them."
)


@dataclass(frozen=True)
class HostSecrets:
    """What a host has of its cluster's secrets: the ID, and the CA file. Each may be empty."""

    id: str = ""
    ca: str = ""


Hosts = Mapping[str, HostSecrets]


def id_of(secrets: Secrets) -> str:
    """Return the ID of the secrets, or "" if they have none yet."""
    return "" if secrets.id == NEW else secrets.id


def id_on(hosts: Hosts) -> str:
    """Return the ID that the hosts have, or ""."""
    return next((each.id for each in hosts.values() if each.id), "")


def _belong_together(secrets: Secrets, hosts: Hosts) -> bool:
    """Return whether these hosts have been deployed with the secrets."""
    if id_of(secrets):
        return id_of(secrets) == id_on(hosts)
    return _is_trusted(secrets, hosts)


def refuse_foreign(secrets: Secrets, source: str, hosts: Hosts) -> None:
    """Raise ClusterError if a host has been deployed with other secrets."""
    expected = id_of(secrets) or id_on(hosts)
    for name, each in hosts.items():
        if each.id not in ("", expected):
            raise ClusterError(
                f"{source} does not belong to {name}, whose secrets have the ID {each.id}",
                "Use the secrets with that ID, or correct the inventory.",
                hosts=[name],
            )
    deployed = [name for name, each in hosts.items() if each.ca]
    if not deployed or _belong_together(secrets, hosts) or _is_trusted(secrets, hosts):
        return
    if secrets.id != NEW or id_on(hosts):
        raise ClusterError(
            f"{source} does not belong to {deployed[0]}, which trusts another CA",
            "Use the current secrets of this cluster. If you have replaced their CA by hand, write"
            f" `id: {id_on(hosts) or NEW}` in them.",
            hosts=deployed[:1],
        )


def refuse_used(secrets: Secrets, source: str, hosts: Hosts) -> None:
    """Raise ClusterError if the hosts are empty, and another cluster may have the secrets."""
    is_empty = not any(each.ca for each in hosts.values())
    if is_empty and secrets.id != NEW and not _belong_together(secrets, hosts):
        verb = "belongs" if secrets.id else "may belong"
        raise ClusterError(
            f"cannot set up a new cluster: {source} {verb} to another one",
            "Give this cluster a secrets_file of its own, or an empty entry of the store. If no"
            f" other cluster has these secrets, write `id: {NEW}` in them. To restore their lost"
            f" cluster, deploy with {option('bootstrap', 'empty')}.",
        )


def refuse_shared(secrets: Secrets, source: str, hosts: Hosts) -> None:
    """Raise ClusterError if the hosts use secrets that another cluster has given its ID."""
    if id_of(secrets) and not id_on(hosts) and _is_trusted(secrets, hosts):
        raise ClusterError(f"{source} belongs to another cluster: no host has its ID", SEPARATE)


def refuse_borrowed(secrets: Secrets, source: str, hosts: Hosts, cluster: str) -> None:
    """Raise ClusterError if another cluster has created secrets that have no ID yet."""
    if secrets.id or id_on(hosts) or not _is_trusted(secrets, hosts):
        return
    if (creator := ca_rotation.creator(secrets.ca)) not in ("", cluster):
        problem = f"{source} belongs to another cluster: {creator} has created its CA"
        raise ClusterError(problem, SEPARATE)


def _is_trusted(secrets: Secrets, hosts: Hosts) -> bool:
    return any(ca_rotation.is_trusted(secrets.ca, each.ca) for each in hosts.values())
