"""Whether secrets belong to one cluster alone.

The name of the CA begins with that of the cluster that has created it, in every release. So the
secrets know their cluster wherever they are stored, and their format stays the same.
"""

import re
from dataclasses import dataclass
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


@dataclass(frozen=True)
class Use:
    """A cluster and the secrets that a run has found for it.

    + is_chosen: the environment or the command line has named their source
    """

    cluster: Cluster
    secrets: Secrets
    source: Source
    inventory: Path
    is_chosen: bool

    def refuse_new_cluster(self) -> None:
        if owner := self._stranger():
            problem = f"belongs to the cluster {owner}"
        elif self.inventory.stem != "inventory" and (others := self._neighbors()):
            problem = f"may have the secrets of {listed(others)}"
        else:
            return
        raise ClusterError(
            f"cannot set up the cluster {self.cluster.general.name}: {self.source.name} {problem}",
            "In the settings of this inventory alone, name a new secrets_file, or an empty entry of"
            " the store. To restore a lost cluster, keep its cluster_name, and name its secrets.",
        )

    def refuse_rotation(self) -> None:
        others = self._neighbors()
        if self._owner() and not self._is_copy():
            others = others or [f"the cluster {self._owner()}"]
        if others and self.source.is_writable:
            raise ClusterError(
                f"cannot rotate: {self.source.name} also has the secrets of {listed(others)}",
                SEPARATE,
            )

    def warning(self) -> str:
        if others := self._neighbors():
            return f"this cluster shares {self.source.name} with {listed(others)}. {SEPARATE}"
        if owner := self._stranger():
            return f"this cluster has the CA of the cluster {owner}. {SEPARATE}"
        return ""

    def _owner(self) -> str:
        """Return the cluster that has created the CA, unless it is this one or unknown."""
        try:
            certificate = x509.load_pem_x509_certificate(self.secrets.ca.certificate.encode())
        except ValueError:  # `ca_rotation.check` reports that
            return ""
        name = CA_NAME.fullmatch(certificate.subject.rfc4514_string())
        return name[1] if name and name[1] != self.cluster.general.name else ""

    def _stranger(self) -> str:
        """Return the owner, unless it is the original of this clone, or its other site."""
        source, other = self.cluster.clone.source, self.cluster.other
        related = (source and source.stanza, other and other.general.name)
        return "" if self._owner() in related else self._owner()

    def _is_copy(self) -> bool:
        """Return whether the source is in this inventory's folder, or named after this cluster."""
        is_beside = self.source.path.resolve().parent == self.inventory.parent.resolve()
        is_named = self._is_named(self.cluster.general.name) or self._is_named(self.inventory.stem)
        return is_named or (is_beside and not self.source.command)

    def _is_named(self, name: str) -> bool:
        place = self.source.command or self.source.path.name
        return bool(re.search(rf"(?<![a-z0-9]){re.escape(name)}(?![a-z0-9])", place))

    def _neighbors(self) -> list[str]:
        """Return the other inventories in this one's folder that get the same source.

        They are only read as text: to run one may need the credentials of another environment.
        """
        own = self.inventory
        if self.is_chosen or own.suffix != ".py" or self._is_named(own.stem) or _names_source(own):
            return []
        imported = re.findall(r"^(?:from|import) (?:\w*\.)*(\w+)", _text(own), re.MULTILINE)
        files = (each for each in own.parent.glob("*.py") if each.stem not in (own.stem, *imported))
        others = [each for each in files if _is_inventory(_text(each)) and not _names_source(each)]
        if self.source.path.resolve() == own.with_name(store.DEFAULT_FILE).resolve():
            others = [
                each for each in others if not each.with_name(store.file_of(each.stem)).exists()
            ]
        return sorted(each.name for each in others)


def _is_inventory(text: str) -> bool:
    is_script = re.search(r"pyinfra\.operations|deploy_cluster|get_group", text)
    return bool(CLUSTER.search(text) and not is_script)


def _names_source(inventory: Path) -> bool:
    settings = (folder / "group_data" / inventory.name for folder in (inventory.parent, Path()))
    return any(name in _text(path) for path in (inventory, *settings) for name in store.SETTINGS)


def _text(path: Path) -> str:
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""
