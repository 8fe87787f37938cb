"""Whether secrets belong to one cluster alone.

The name of the CA begins with that of the cluster that has created it, in every release. So the
secrets know their cluster wherever they are stored, and their format stays the same.
"""

import re
from pathlib import Path

from cryptography import x509

from pgha.cluster import Cluster
from pgha.errors import ClusterError
from pgha.inventory.examples import CLUSTER
from pgha.secrets import Secrets, store
from pgha.secrets.store import Source
from pgha.text import listed

CA_NAME = re.compile(r"CN=(\S+) CA \d{4}-\d\d-\d\d [0-9a-f]{8}")
SEPARATE = 'See "Separate two clusters" in docs/many-clusters.md.'


def check(
    cluster: Cluster,
    secrets: Secrets,
    source: Source,
    inventory: Path,
    *,
    is_new: bool,
    rotates: bool,
) -> str:
    """Return a warning if another cluster uses the same secrets; raises ClusterError.

    + is_new: no host of the cluster has been deployed
    """
    owner = _other_owner(cluster, secrets)
    is_common = source.path.resolve() == (inventory.parent / store.DEFAULT_FILE).resolve()
    others = _neighbors(inventory) if owner or is_common else []
    # The clusters of two inventories may have the same name. Only inventory.py owns secrets.yml.
    may_be_foreign = others and inventory.stem != "inventory"
    if is_new and (owner or may_be_foreign):
        other = f"belongs to the cluster {owner}" if owner else f"is also that of {listed(others)}"
        own = store.file_of(inventory.stem)
        raise ClusterError(
            f"cannot set up the cluster {cluster.general.name}: {source.name} {other}",
            f'For new secrets, set secrets_file = "{own}" for this inventory alone, or use an empty'
            f" entry of the store. To restore a lost cluster, keep its cluster_name, and copy its"
            f" secrets to {own}.",
        )
    if others and rotates and source.is_writable:
        raise ClusterError(
            f"cannot rotate: {source.name} also has the secrets of {listed(others)}", SEPARATE
        )
    if others:
        return f"{listed(others)} uses {source.name}, too. {SEPARATE}"
    return f"this cluster has the CA of the cluster {owner}. {SEPARATE}" if owner else ""


def _other_owner(cluster: Cluster, secrets: Secrets) -> str:
    """Return the cluster of the secrets, unless it is this one, its original or its other site."""
    try:
        certificate = x509.load_pem_x509_certificate(secrets.ca.certificate.encode())
    except ValueError:  # `ca_rotation.check` reports that
        return ""
    name = CA_NAME.fullmatch(certificate.subject.rfc4514_string())
    related = [cluster.general.name]
    if cluster.clone.source:
        related.append(cluster.clone.source.stanza)
    if cluster.other:
        related.append(cluster.other.general.name)
    return name[1] if name and name[1] not in related else ""


def _neighbors(inventory: Path) -> list[str]:
    """Return the other inventories in a folder that have no secrets of their own, like this one.

    They are only read as text: to run one may need the credentials of another environment.
    """
    if inventory.suffix != ".py" or _has_own_secrets(inventory):
        return []
    imported = re.findall(r"^(?:from|import) (?:\w*\.)*(\w+)", _text(inventory), re.MULTILINE)
    files = (each for each in inventory.parent.glob("*.py") if each.stem not in imported)
    others = (each for each in files if each.name != inventory.name and _is_inventory(_text(each)))
    return sorted(each.name for each in others if not _has_own_secrets(each))


def _is_inventory(text: str) -> bool:
    is_script = re.search(r"pyinfra\.operations|deploy_cluster|get_group", text)
    return bool(CLUSTER.search(text) and not is_script)


def _has_own_secrets(inventory: Path) -> bool:
    settings = (folder / "group_data" / inventory.name for folder in (inventory.parent, Path()))
    is_set = any(name in _text(path) for path in (inventory, *settings) for name in store.SETTINGS)
    return is_set or inventory.with_name(store.file_of(inventory.stem)).exists()


def _text(path: Path) -> str:
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""
