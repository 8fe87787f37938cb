"""Clusters for tests: five hosts with the default settings, and the changes of each test."""

import runpy
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import accumulate
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from pgha.model import sites
from pgha.model.cluster import Cluster
from pgha.model.hosts import GROUPS
from pgha.model.inventory.names import InventoryHost
from pgha.model.inventory.validation import build_cluster
from pgha.model.secrets import NAMES, Secrets, ca_rotation
from pgha.model.tls import new_ca, utc_now

ROOT = Path(__file__).resolve().parents[2]
DEFAULTS: dict[str, Any] = {
    name: value
    for name, value in runpy.run_path(str(ROOT / "group_data" / "all.py")).items()
    if not name.startswith("_")
}


def certificate_request(key: ec.EllipticCurvePrivateKey, name: str = "pgha", *dns: str) -> str:
    """Return a certificate request (PEM) of a host."""
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    names = x509.SubjectAlternativeName([x509.DNSName(dns_name) for dns_name in dns])
    builder = x509.CertificateSigningRequestBuilder().subject_name(subject)
    if dns:
        builder = builder.add_extension(names, critical=False)
    return builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()


CA = new_ca("pgha", 3650, utc_now())
OTHER_CA = new_ca("pgha", 3650, utc_now())
# All services of all hosts have the same key here.
KEY = ec.generate_private_key(ec.SECP256R1())
REQUEST = certificate_request(KEY)
APP_PASSWORD = "applicationPass5"
SECRETS_ID = "7d1f3c52-90ab-4e6d-8c11-5a2b3c4d5e6f"
SECRETS = Secrets(
    superuser="superuserPass1",
    replication="replicationPass2",
    rewind="rewindRolePass3",
    rest_api="restApiPass4",
    etcd_root="etcdRootPass5",
    etcd_patroni="etcdPatroniPass6",
    backup_cipher="backupCipherPass8",
    ca_key=CA.key,
    ca_certificate=CA.certificate,
    roles={"app": APP_PASSWORD},
    id=SECRETS_ID,
    repositories={
        "offsite": {"key": "s3KeyIdentifier9", "key_secret": "s3KeySecret10"},
        "elsewhere": {
            "private_key": "-----BEGIN PRIVATE KEY-----\nsftpKey11\n-----END PRIVATE KEY-----\n",
            "passphrase": "elsewherePass12",
        },
    },
)
SECRET_VALUES = {
    **{name: str(value) for name, value in vars(SECRETS).items() if name in NAMES},
    **SECRETS.roles,
    **{
        f"{repository}.{name}": value.splitlines()[1] if "\n" in value else value
        for repository, keys in SECRETS.repositories.items()
        for name, value in keys.items()
    },
}
# The repositories that these keys belong to.
OFFSITE = {
    "name": "offsite",
    "type": "s3",
    "bucket": "backups",
    "endpoint": "s3.example.net",
    "region": "eu",
    "path": "/pgha",
    "retention_days": 60,
    "full_schedule": "Sun 05:00",
    "incr_schedule": "hourly",
}
BUCKET = {key: OFFSITE[key] for key in ("type", "bucket", "endpoint", "region", "path")}
WITH_BUCKET: dict[str, Any] = {"groups": {"pgbackrest": ()}, "pgbackrest_bucket": BUCKET}
ELSEWHERE = {
    "name": "elsewhere",
    "type": "sftp",
    "host": "10.9.0.1",
    "user": "backup",
    "host_key": "SHA256:" + "A" * 43,
    "path": "/srv/pgha",
    "retention_days": 7,
    "full_schedule": "daily",
}
# A host that may read the repository, and a repository that the cluster can be cloned from.
READER = {"name": "copy", "address": "10.0.1.11", "key": "ssh-ed25519 AAAAcopy"}
SOURCE = {"stanza": "shop", "address": "10.0.2.41", "host_key": "ssh-ed25519 AAAAhost"}
# The secrets at each stage of a CA rotation to OTHER_CA.
PREPARED = ca_rotation.prepared(CA, OTHER_CA)
_STEPS = accumulate(
    [PREPARED, ca_rotation.replaced(PREPARED), OTHER_CA], Secrets.with_ca, initial=SECRETS
)
STAGES = dict(zip(["settled", "prepared", "replaced", "finished"], _STEPS, strict=True))
ROTATED = replace(
    SECRETS, former_passphrases={"main": {1: "the-first-passphrase", 2: "the-second-passphrase"}}
)
# A value that removes a setting.
REMOVED = object()

ADDRESSES = {
    "node1": "10.0.0.11",
    "node2": "10.0.0.12",
    "node3": "10.0.0.13",
    "node4": "10.0.0.14",
    "node5": "10.0.0.15",
    "haproxy": "10.0.0.31",
    "haproxy2": "10.0.0.32",
    "pgbackrest": "10.0.0.41",
}
_NODE = ("etcd", "postgres")
FIVE_HOSTS: dict[str, Sequence[str]] = {
    "node1": _NODE,
    "node2": _NODE,
    "node3": _NODE,
    "haproxy": ("haproxy",),
    "pgbackrest": ("pgbackrest",),
}


def five_hosts(
    *,
    groups: Mapping[str, Sequence[str]] | None = None,
    addresses: Mapping[str, str] | None = None,
    data: Mapping[str, Mapping[str, Any]] | None = None,
    **settings: Any,
) -> list[InventoryHost]:
    """Return the five hosts of an inventory, with changes.

    + groups: of changed or additional hosts; a host without groups is removed
    + addresses: of changed or additional hosts
    + data: settings of single hosts
    + settings: of all hosts
    """
    hosts = []
    for name, names in {**FIVE_HOSTS, **(groups or {})}.items():
        address = {**ADDRESSES, **(addresses or {})}.get(name, "")
        values = DEFAULTS | settings | {"address": address} | dict((data or {}).get(name, {}))
        values = {key: value for key, value in values.items() if value is not REMOVED}
        if names:
            hosts.append(InventoryHost(name, frozenset(names), values))
    return hosts


def cluster_with(**changes: Any) -> Cluster:
    """Return the cluster of `five_hosts(**changes)`; if these name another site, with that one."""
    cluster = build_cluster(five_hosts(**changes))
    if not cluster.general.other_folder:
        return cluster
    return sites.link(cluster, other_site(), OTHER_CA.certificate)


def other_site(**settings: Any) -> Cluster:
    """Return the cluster lyon, whose five hosts are lyon-node1 with 10.1.0.11, and so on."""
    hosts = five_hosts(**{"cluster_name": "lyon", **settings})
    return build_cluster(
        InventoryHost(
            f"lyon-{host.name}", host.groups,
            {**host.data, "address": host.data["address"].replace("10.0.", "10.1.")},
        )
        for host in hosts
    )  # fmt: skip


def inventory_of(
    etcd: Iterable[int], postgres: Iterable[int], haproxy: Iterable[int], pgbackrest: int
) -> list[InventoryHost]:
    """Return an inventory of hosts with numbers, given the numbers in each group."""
    groups = dict(
        zip(GROUPS[:4], (set(etcd), set(postgres), set(haproxy), {pgbackrest}), strict=True)
    )
    return [
        InventoryHost(
            f"host{number}",
            frozenset(group for group, numbers in groups.items() if number in numbers),
            DEFAULTS | {"address": f"10.1.0.{number}"},
        )
        for number in sorted(set().union(*groups.values()))
    ]
