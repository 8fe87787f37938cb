"""Whether secrets belong to one cluster alone.

The name of the CA begins with that of the cluster that has created it, in every release. So the
secrets know their cluster wherever they are stored, and their format stays the same.

They do not know which other clusters use them. So a source also counts as shared if another
inventory of the project gets it: one in the same folder, or an inventory.py in a folder nearby.
"""

import os
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cryptography import x509

from pgha.cluster import Cluster
from pgha.errors import ClusterError
from pgha.hosts import GROUPS
from pgha.inventory import project_folder
from pgha.inventory.examples import CLUSTER
from pgha.inventory.project_files import text_of
from pgha.secrets import Secrets, store
from pgha.secrets.store import Source
from pgha.text import listed

CA_NAME = re.compile(r"CN=(\S+) CA \d{4}-\d\d-\d\d [0-9a-f]{8}")
SEPARATE = 'See "Separate two clusters" in docs/pyinfra.md.'
SCRIPT = re.compile(r"(?m)^[^#\n]*\b(pyinfra\.operations|deploy_cluster|get_group)\b")
IMPORTS_CLUSTER = re.compile(r"(?m)^from (?:\w*\.)*(\w+) import (?:\([^)]*|.*)\bpostgres\b")
IMPORTS_ALL = re.compile(r"(?m)^from \.*([\w.]+) import \*")
# Names such as _ssh are no groups. They alone may come from the inventory of another cluster.
ONLY_PRIVATE_NAMES = r" import _(?![^#\n]*, *[^_ ])"
IMPORTS_PART = re.compile(rf"(?m)^(?:from|import) (?:\w*\.)*(\w+)\b(?!{ONLY_PRIVATE_NAMES})")
# For an inventory.py, anything but a comment or a URL is enough.
MAY_BE_CLUSTER = re.compile(r"(?m)^[^#\n]*(\bpostgres\b(?!://|@)|import \*|pgha\.inventory)")
# In an inventory: a statement that may have data of the cluster, and a source that it names.
STATEMENT = re.compile(rf"(?m)^(?P<name>_\w*|all|{'|'.join(GROUPS)})\b.*(?:\n+[ \t)\]}}#].*)*")
PLACE = re.compile(r"""(?m)^[^#\n]*\b(secrets_file|secrets_command)["']? ?[:=] ?(["'])(.+?)\2""")


@dataclass(frozen=True)
class Use:
    """A cluster, the secrets that a run has found for it, and the `neighbors` that get them."""

    cluster: Cluster
    secrets: Secrets
    source: Source
    inventory: Path
    neighbors: list[str]

    def refuse_new_cluster(self) -> None:
        if owner := self._stranger():
            problem = f"belongs to the cluster {owner}"
        elif self.neighbors and not self._owner() and not self._has_first_claim():
            problem = f"may have the secrets of {listed(self.neighbors)}"
        else:
            return
        raise ClusterError(
            f"cannot set up the cluster {self.cluster.general.name}: {self.source.name} {problem}",
            "In the settings of this inventory alone, name a new secrets_file, or an empty entry of"
            " the store. To restore a lost cluster, keep its cluster_name, and name its secrets in"
            " PGHA_SECRETS_FILE or PGHA_SECRETS_COMMAND.",
        )

    def refuse_rotation(self) -> None:
        others = self.neighbors
        if not others and self._owner() and not self._is_copy():
            others = [f"the cluster {self._owner()}"]
        if others and self.source.is_writable:
            raise ClusterError(
                f"cannot rotate: {self.source.name} also has the secrets of {listed(others)}",
                SEPARATE,
            )

    def warning(self) -> str:
        if others := self.neighbors:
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

    def _has_first_claim(self) -> bool:
        """Return whether this is an inventory.py, and the source is a file beside it."""
        if self.source.command or self.inventory.stem != "inventory":
            return False
        return self.source.path.resolve().parent == self.inventory.parent.resolve()

    def _is_copy(self) -> bool:
        """Return whether the source is beside this inventory.py, or has this cluster's name."""
        if self._has_first_claim():
            return True
        folder = self.inventory.parent
        place = self.source.command or os.path.relpath(self.source.path, folder)
        return _has_word(place, self.cluster.general.name) or _has_word(place, self.inventory.stem)


def neighbors(own: Path, source: Source, groups: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the other inventories of this project that get the same source.

    They are not run, since that may need the credentials of another environment.

    + groups: the data of each group. Each run also reads group_data/NAME.py of the other NAME.py.
    """
    common = {name: groups["all"].get(name) for name in store.SETTINGS}
    if not _is_for_all(str(common["secrets_command"] or common["secrets_file"]), own):
        common = {}
    parts = {own.stem, *IMPORTS_PART.findall(text_of(own)), *IMPORTS_CLUSTER.findall(text_of(own))}
    names = []
    for path in sorted(own.parent.glob("*.py")):
        if path.stem in parts or SCRIPT.search(text_of(path)):
            continue
        text = "\n".join([*_imported_in_whole(path, parts), text_of(path)])
        if not _is_cluster(text, own):
            continue
        if _gets(source, path, {**common, **groups.get(path.stem, {}), **_places(text)}):
            names.append(path.name)
    return [*names, *_in_other_folders(own, source)]


def _in_other_folders(own: Path, source: Source) -> Iterator[str]:
    """Yield each inventory.py nearby that gets the source in the project's settings, too."""
    own = own.resolve()
    project = project_folder.of(own)
    if not _named_for_inventory_py(project):
        return
    nearby = {
        *project.glob("inventory.py"),
        *project.glob("*/inventory.py"),
        *own.parent.parent.glob("*/inventory.py"),
    }
    for path in sorted(nearby):
        text = text_of(path)
        is_other = path.parent != own.parent and MAY_BE_CLUSTER.search(text)
        if is_other and project_folder.of(path) == project:
            settings = _named_for_inventory_py(project, path.parent) | _places(text)
            if _gets(source, path, settings):
                yield os.path.relpath(path, project)


def _named_for_inventory_py(*folders: Path) -> dict[str, str]:
    """Return the source that the settings in some folders name. A group overrides `all`."""
    files = [each / "group_data" / name for name in ("all.py", "inventory.py") for each in folders]
    return _named_in("\n".join(map(text_of, files)))


def _imported_in_whole(file: Path, left_out: Collection[str]) -> list[str]:
    """Return the text of each module that a file imports with *, except scripts."""
    names = [f"{module.replace('.', '/')}.py" for module in IMPORTS_ALL.findall(text_of(file))]
    folders = sorted({file.parent.resolve(), project_folder.of(file).resolve()})
    paths = (folder / name for name in names for folder in folders)
    texts = (text_of(path) for path in paths if path.stem not in left_out)
    return [text for text in texts if not SCRIPT.search(text)]


def _is_cluster(text: str, own: Path) -> bool:
    """Return whether a file defines or imports the groups of another cluster than that of `own`."""
    modules = {each[1] for each in IMPORTS_CLUSTER.finditer(text)} - {own.stem}
    return bool(CLUSTER.search(text) or modules)


def _gets(source: Source, inventory: Path, settings: dict[str, Any]) -> bool:
    settings.pop("secrets_store_command", None)  # its own run checks that
    other = store.source({}, settings, inventory.parent, inventory.stem)
    return (other.command, other.path.resolve()) == (source.command, source.path.resolve())


def _is_for_all(place: str, own: Path) -> bool:
    """Return whether a value of the group `all` is also the one that other inventories get.

    It is not if this inventory sets it, or if the settings compute it from this inventory's name.
    """
    files = (folder / "group_data/all.py" for folder in (Path(), own.parent))
    if any(place in text_of(each) for each in files):
        return True
    return not (_has_word(place, own.stem) or place in text_of(own))


def _places(inventory: str) -> dict[str, str]:
    """Return the source that an inventory names. An unused private name may be another one's."""
    uses = Counter(re.findall(r"\b_\w*", inventory))
    statements = (each[0] for each in STATEMENT.finditer(inventory) if uses[each["name"]] != 1)
    return _named_in("\n".join(statements))


def _named_in(text: str) -> dict[str, str]:
    return {name: value for name, _, value in PLACE.findall(text)}


def _has_word(text: str, word: str) -> bool:
    return bool(re.search(rf"(?<![a-z0-9]){re.escape(word)}(?![a-z0-9])", text))
