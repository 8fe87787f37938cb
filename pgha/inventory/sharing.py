"""Whether secrets belong to one cluster alone.

The name of the CA begins with that of the cluster that has created it, in every release. So the
secrets know their cluster wherever they are stored, and their format stays the same.
"""

import ast
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from cryptography import x509

from pgha.cluster import Cluster
from pgha.errors import ClusterError
from pgha.hosts import GROUPS
from pgha.inventory.examples import CLUSTER
from pgha.secrets import Secrets, store
from pgha.secrets.store import Source
from pgha.text import listed

CA_NAME = re.compile(r"CN=(\S+) CA \d{4}-\d\d-\d\d [0-9a-f]{8}")
SEPARATE = 'See "Separate two clusters" in docs/many-clusters.md.'
PLACES = ("secrets_file", "secrets_command")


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
        others = [] if self._owner() or self.inventory.stem == "inventory" else self._neighbors()
        if owner := self._stranger():
            problem = f"belongs to the cluster {owner}"
        elif others:
            problem = f"may have the secrets of {listed(others)}"
        else:
            return
        raise ClusterError(
            f"cannot set up the cluster {self.cluster.general.name}: {self.source.name} {problem}",
            "In the settings of this inventory alone, name a new secrets_file, or an empty entry of"
            " the store. To restore a lost cluster, keep its cluster_name, and name its secrets in"
            " PGHA_SECRETS_FILE or PGHA_SECRETS_COMMAND.",
        )

    def refuse_rotation(self) -> None:
        if not self.source.is_writable:
            return
        others = self._neighbors()
        if others and self._is_computed():
            raise ClusterError(f"cannot rotate: {self._doubt(others)}", self._remedy())
        if self._owner() and not self._is_copy():
            others = others or [f"the cluster {self._owner()}"]
        if others:
            raise ClusterError(
                f"cannot rotate: {self.source.name} also has the secrets of {listed(others)}",
                SEPARATE,
            )

    def warning(self) -> str:
        others = self._neighbors()
        if others and self._is_computed():
            return f"{self._doubt(others)}. {self._remedy()}"
        if others:
            return f"this cluster shares {self.source.name} with {listed(others)}. {SEPARATE}"
        if owner := self._stranger():
            return f"this cluster has the CA of the cluster {owner}. {SEPARATE}"
        return ""

    def _doubt(self, others: list[str]) -> str:
        return (
            f"{self._setting()} is computed, so {self.source.name} may also have the secrets of"
            f" {listed(others)}"
        )

    def _remedy(self) -> str:
        return (
            f"If it does not, set {self._setting()} to plain text in"
            f" group_data/{self.inventory.name}. If it does: {SEPARATE}"
        )

    def _setting(self) -> str:
        return "secrets_command" if self.source.command else "secrets_file"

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
        place = self.source.command or os.path.relpath(self.source.path, self.inventory.parent)
        return bool(re.search(rf"(?<![a-z0-9]){re.escape(name)}(?![a-z0-9])", place))

    def _is_computed(self) -> bool:
        return not self._is_source_of(self.inventory)

    def _is_source_of(self, inventory: Path) -> bool:
        """Return whether the text of an inventory and its settings leads to this run's source."""
        other = store.source({}, _settings(inventory), inventory.parent, inventory.stem)
        is_same_path = other.path.resolve() == self.source.path.resolve()
        return is_same_path and other.command == self.source.command

    def _neighbors(self) -> list[str]:
        """Return the other inventories in this one's folder that get the same source.

        They are only read as text: to run one may need the credentials of another environment.
        """
        own = self.inventory
        if self.is_chosen or own.suffix != ".py":
            return []
        imported = re.findall(r"^(?:from|import) (?:\w*\.)*(\w+)", _text(own), re.MULTILINE)
        files = (each for each in own.parent.glob("*.py") if each.stem not in (own.stem, *imported))
        # The same expression may give the same source, unless it has put this inventory's name in.
        is_open = self._is_computed() and not self._is_named(own.stem)
        return sorted(
            each.name
            for each in files
            if _is_inventory(_text(each))
            and (self._is_source_of(each) or (is_open and _settings(each) == _settings(own)))
        )


def _is_inventory(text: str) -> bool:
    is_script = re.search(r"pyinfra\.operations|deploy_cluster|get_group", text)
    return bool(CLUSTER.search(text) and not is_script)


def _settings(inventory: Path) -> dict[str, str]:
    """Return the PLACES that are set for an inventory. A computed one has its code as the value."""
    folders = (Path("group_data"), inventory.parent / "group_data")
    files = [folder / name for name in ("all.py", inventory.name) for folder in folders]
    return {
        name: str(value.value or "") if isinstance(value, ast.Constant) else ast.unparse(value)
        for path in (*files, inventory)
        for name, value in _assignments(path)
        if name in PLACES
    }


def _assignments(path: Path) -> Iterator[tuple[object, ast.expr]]:
    """Yield the variables of a file, and the data that may be for the cluster's hosts."""
    try:
        tree = ast.parse(_text(path))
    except (SyntaxError, ValueError):  # its own run reports that
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            for name in map(ast.unparse, targets):
                yield name, node.value
                if name in ("all", *GROUPS) or name.startswith("_"):
                    yield from _data(node.value)


def _data(value: ast.expr) -> Iterator[tuple[object, ast.expr]]:
    for node in ast.walk(value):
        if isinstance(node, ast.keyword):
            yield node.arg, node.value
        elif isinstance(node, ast.Dict):
            pairs = zip(node.keys, node.values, strict=True)
            yield from ((key.value, item) for key, item in pairs if isinstance(key, ast.Constant))


def _text(path: Path) -> str:
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""
