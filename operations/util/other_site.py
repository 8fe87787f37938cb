"""The folder of the other site. A run reads it, but never connects to that site's hosts."""

from dataclasses import dataclass
from functools import cache
from pathlib import Path

from pyinfra.api.exceptions import PyinfraError

from pgha.model import secrets, sites
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.inventory import project_folder, user_files
from pgha.model.secrets import Secrets, store
from pgha.model.secrets.store import Source
from pgha.model.tls import new_ca, utc_now
from pgha.operations.internals import runs
from pgha.operations.util import inventories
from pgha.operations.util.errors import original


@dataclass(frozen=True)
class Folder:
    """The other site.

    + is_new: it has no secrets file yet. A deploy of the first site creates it, to know its CA.
    """

    cluster: Cluster
    source: Source
    secrets: Secrets
    is_new: bool


def linked(cluster: Cluster, directory: Path) -> Cluster:
    """Return the cluster in a directory with its other site, if it has one (ClusterError)."""
    if not cluster.general.other_folder:
        return cluster
    other = folder(cluster, directory)
    return sites.link(cluster, other.cluster, other.secrets.ca.certificate)


def folder(cluster: Cluster, directory: Path) -> Folder:
    general = cluster.general
    path = resolved(directory, general.other_folder)
    setting = "cluster_standby_of" if general.standby_of else "cluster_standby"
    try:
        other = _read(path)
    except (ClusterError, PyinfraError) as error:
        cause = original(error)
        hint = cause.hint or sites.SETUP_HINT
        raise ClusterError(f"{setting}: {cause.problem}", hint, cause.details) from None
    back = "standby" if general.standby_of else "standby_of"
    given = vars(other.cluster.general)[back]
    if not given or resolved(path, given) != directory.resolve():
        line = f'cluster_{back} = "../{directory.resolve().name}"'
        deploy = ", and deploy that site" if general.standby_of else ""
        raise ClusterError(
            f"{other.cluster.general.name} does not name this cluster as its other site",
            f"Add {line} to {general.other_folder}/group_data/all.py{deploy}. {sites.SETUP_HINT}",
        )
    if other.is_new and general.standby_of:
        raise ClusterError(
            f"there is no {other.source.name}, which has the database's passwords",
            "Deploy the first site, or copy its secrets file there.",
        )
    return other


def resolved(directory: Path, given: str) -> Path:
    path = (directory / Path(given.strip()).expanduser()).resolve()
    return path.parent if path.name == "inventory.py" else path


@cache
def _read(directory: Path) -> Folder:
    file = directory / "inventory.py"
    if not file.is_file():
        raise ClusterError(f"there is no {file}", "Name the folder of the other site.")
    user_files.check(file)
    inventory = runs.read_inventory(file, project_folder.of(file))
    cluster = inventories.cluster_of(inventory)
    data = inventory.get_host(cluster.hosts[0].name).data.dict()
    source = store.source({}, data, directory)
    if not store.is_new(source):
        return Folder(cluster, source, store.read(source), is_new=False)
    ca = new_ca(cluster.general.name, cluster.tls.ca_days, utc_now())
    new = secrets.generate(ca, (), store.first_keys(source))
    return Folder(cluster, source, new, is_new=True)
