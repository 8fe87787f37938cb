"""Files on the control machine with which another Prometheus monitors one cluster, or several."""

import fcntl
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml
from pyinfra.api import FunctionCommand

from pgha.model import alert_rules, dashboards
from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, store
from pgha.model.tasks import option
from pgha.model.tls import client_certificate, utc_now
from pgha.operations import Commands, operation, run
from pgha.operations.monitoring import server
from pgha.operations.util import files
from pgha.operations.util.screen import say

OWN_FOLDER = Path("prometheus")  # in the current directory
CONFIG, RULES = "prometheus.yml", "alerts.yml"
# In a shared folder, each cluster has its certificates and its part of both files in clusters/NAME.
CLUSTERS, PART = "clusters", "part.yml"


@operation("Write the configuration of Prometheus")
def export_configuration(cluster: Cluster, secrets: Secrets) -> Commands:
    """Write this cluster's own folder, or add it to a shared one; `--dry` writes nothing."""
    shared = run.options().into
    folder = Path(shared).expanduser() if shared else OWN_FOLDER

    def write() -> None:
        try:
            folder.mkdir(parents=True, exist_ok=True)
            (add_to_shared if shared else _write_own)(folder, cluster, secrets)
        except OSError as error:
            raise ClusterError(
                f"could not write {error.filename}: {error.strerror}",
                "Choose a writable folder.",
            ) from None

    yield FunctionCommand(write, (), {})
    say(
        f"wrote {folder}/: copy it to your Prometheus, and merge {CONFIG} there. Repeat"
        f" this within {cluster.tls.certificate_days * 9 // 10} days, when the certificate expires"
    )


def _write_own(folder: Path, cluster: Cluster, secrets: Secrets) -> None:
    if (folder / CLUSTERS).is_dir():
        hint = f"Add {option('into', folder.absolute())}."
        raise ClusterError(f"cannot overwrite {folder}: several clusters share it", hint)
    _write_certificates(folder, cluster, secrets)
    rules = alert_rules.merged({cluster.general.name: server.linked_groups(cluster)})
    _write_common(folder, _config(cluster, Path()), rules)


def add_to_shared(folder: Path, cluster: Cluster, secrets: Secrets) -> None:
    """Write the part of a cluster, then the common files from the parts of all clusters."""
    name = cluster.general.name
    if not (folder / CLUSTERS).is_dir() and any((folder / n).exists() for n in (CONFIG, RULES)):
        raise ClusterError(f"{folder} has another {CONFIG} or {RULES}", "Choose an empty folder.")
    own = folder / CLUSTERS / name
    own.mkdir(parents=True, exist_ok=True)
    config = yaml.safe_load(_config(cluster, own.relative_to(folder)))
    part = {
        "addresses": [each.address for each in cluster.hosts],
        "jobs": config["scrape_configs"],
        "groups": server.alert_groups(cluster),
    }
    with (folder / ".gitignore").open("a") as ignored:
        fcntl.flock(ignored, fcntl.LOCK_EX)  # the exports of several clusters may run at once
        ignored.write("" if "*.key" in Path(ignored.name).read_text().split() else "\n*.key\n")
        parts = {p.parent.name: _read_part(p) for p in folder.glob(f"{CLUSTERS}/*/{PART}")}
        if {*parts.get(name, part)["addresses"]}.isdisjoint(part["addresses"]):
            raise ClusterError(
                f"{folder} has another cluster with the name {name}",
                f"One Prometheus could not tell them apart. If the other is gone, delete {own}.",
            )
        _write_certificates(own, cluster, secrets)
        _write(own, {PART: yaml.safe_dump(part, sort_keys=False)})
        parts = dict(sorted((parts | {name: part}).items()))
        del config["global"]["external_labels"]
        config["scrape_configs"] = [job for each in parts.values() for job in each["jobs"]]
        rules = alert_rules.merged({key: each["groups"] for key, each in parts.items()})
        _write_common(folder, yaml.safe_dump(config, sort_keys=False), alert_rules.named(rules))


def _read_part(path: Path) -> dict[str, Any]:
    try:
        part = yaml.safe_load(path.read_bytes())
        return {key: part[key] for key in ("addresses", "jobs", "groups")}
    except (yaml.YAMLError, KeyError, TypeError):
        hint = "Delete it, and export that cluster again."
        raise ClusterError(f"{path} is damaged", hint) from None


def _config(cluster: Cluster, certificates: Path) -> str:
    return files.render(
        "monitoring/prometheus.yml.j2",
        cluster=cluster,
        jobs=server.targets(cluster),
        ca_file=certificates / "ca.crt",
        certificate=certificates / "client.crt",
        key=certificates / "client.key",
        rules=RULES,
        alertmanager="",
    )


def _write_certificates(folder: Path, cluster: Cluster, secrets: Secrets) -> None:
    days = cluster.tls.certificate_days
    key, certificate = client_certificate(secrets.ca, server.USER, days, utc_now())
    (folder / "client.key").unlink(missing_ok=True)  # of an earlier run
    store.write_private(folder / "client.key", key)
    _write(folder, {"ca.crt": secrets.ca.certificate, "client.crt": certificate})


def _write_common(folder: Path, config: str, rules: alert_rules.Groups) -> None:
    _write(folder, {CONFIG: config, RULES: alert_rules.text(rules)})
    _write(folder / "grafana", {f"{n}.json": dashboards.render(n) for n in dashboards.DASHBOARDS})


def _write(folder: Path, texts: Mapping[str, str]) -> None:
    folder.mkdir(exist_ok=True)
    for name, text in texts.items():
        staged = folder / f"{name}.new"
        staged.write_text(text)
        staged.replace(folder / name)
