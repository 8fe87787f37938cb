"""Take the steps of a journey, and keep their results. Only a failed first deploy ends it."""

import os
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import yaml

from pgha.model.cluster import Cluster
from pgha.model.deploy import record
from pgha.model.errors import ClusterError
from pgha.model.hosts import GROUPS
from tests.acceptance import hosts
from tests.acceptance.journey import DEPLOY, Failed, Journey, Skipped
from tests.acceptance.report import Report, Result, texts_in

EARLIER_SECONDS = 120  # of the logs before a failed step
STORE_NAMES = ("host", "bucket", "endpoint", "account", "container")


def new_report(cluster: Cluster) -> Report:
    """Return a report that knows the hosts, and all names that it has to hide."""
    report = Report(record.version(), secrets={os.environ.get("PGHA_SUDO_PASSWORD", "")})
    report.aliases[str(Path.home())] = "~"
    for number, host in enumerate(cluster.hosts, 1):
        groups = ", ".join(sorted(host.groups & {*GROUPS}))
        report.systems[host.name] = f"{hosts.system(host.name)}; groups: {groups}"
        # The name of a group, such as haproxy, is also that of a program.
        names = {host.address, *hosts.names(host.name)} - {*GROUPS, "localhost"}
        names |= {name.replace("-", "_").replace(".", "__") for name in names}  # Patroni's slots
        report.aliases |= dict.fromkeys(names, f"HOST{number}")
    for store in cluster.pgbackrest.all_repositories:
        names = {getattr(store, key, None) or "" for key in STORE_NAMES}
        report.aliases |= dict.fromkeys(names, "STORE")
    return report


def take_all(journey: Journey, report: Report, file: Path) -> None:
    """Take the steps, and write the report after each of them."""
    steps, is_deployed = journey.steps(), True
    for number, (name, step) in enumerate(steps.items(), 1):
        print(f"[{number:2}/{len(steps)}] {name:<36}", end="", flush=True)
        # The deploy may have refused the backups of another cluster, so nothing is destroyed.
        skipped = Result(name, "skipped", note="the deploy has failed")
        result = _take(journey, name, step) if is_deployed else skipped
        print(f"{result.outcome:<8}{result.seconds:4.0f} s  {result.note}".rstrip(), flush=True)
        report.results.append(result)
        if name == DEPLOY:
            is_deployed = result.outcome == "passed"
            _add_installation(journey, report)
        file.write_text(str(report))


def _take(journey: Journey, name: str, step: Callable[[], str | None]) -> Result:
    began, journey.output = time.monotonic(), ""
    try:
        note = step()
    except Skipped as reason:
        return Result(name, "skipped", note=str(reason))
    except Failed as problem:
        seconds = time.monotonic() - began
        logs = {
            h.name: hosts.logs(h.name, seconds + EARLIER_SECONDS) for h in journey.cluster.hosts
        }
        logs = {source: text for source, text in {"pgha": journey.output, **logs}.items() if text}
        return Result(name, "FAILED", seconds, str(problem), logs)
    return Result(name, "passed", time.monotonic() - began, note or "")


def _add_installation(journey: Journey, report: Report) -> None:
    report.secrets.update(texts_in(yaml.safe_load(journey.attempt("password", "--all").stdout)))
    for host in journey.cluster.hosts:
        with suppress(ClusterError):
            report.versions[host.name] = hosts.versions(journey.cluster, host.name)
