"""Write the findings and the sizes of the databases for node_exporter's textfile collector."""

import time
from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import count
from pathlib import Path

from ..common import files
from . import sizes, survey, trial
from .model import METRICS, Finding, Settings

SECONDS = 20
# Every 5 minutes: these queries take longer with more tables, and their results change slowly.
DATABASES_EVERY = 15
SERIES_PER_KIND = 10


def export(settings: Settings) -> None:
    """Write the metrics until this process is ended."""
    of_databases, of_start = list[Finding](), list[Finding]()
    for turn in count():
        has_databases = turn % DATABASES_EVERY == 0
        report = survey.report(settings, has_databases)
        if has_databases or not report.is_primary:
            of_databases = [each for each in report.findings if each.check in settings.database]
        if has_databases:
            of_start = [each for each in report.findings if each.subject == trial.SUBJECT]
        findings = [*report.findings, *of_databases, *of_start]
        files.replace(Path(METRICS), text(findings, time.time()) + size_text(sizes.last()))
        time.sleep(SECONDS)


def text(findings: Iterable[Finding], now: float) -> str:
    subjects = defaultdict[tuple[str, str], set[str]](set)
    for each in findings:
        if each.level != "ok":
            subject = " in ".join(filter(None, (each.subject, each.database)))
            subjects[each.kind, each.level].add(_escaped(subject))
    lines = [
        "# HELP pgha_findings_timestamp_seconds When this member was last checked.",
        "# TYPE pgha_findings_timestamp_seconds gauge",
        f"pgha_findings_timestamp_seconds {now:.0f}",
        "# HELP pgha_finding A problem that `pgha check` explains.",
        "# TYPE pgha_finding gauge",
        *(
            f'pgha_finding{{kind="{kind}",level="{level}",subject="{subject}"}} 1'
            for (kind, level), names in subjects.items()
            for subject in sorted(names)[:SERIES_PER_KIND]
        ),
    ]
    return "\n".join(lines) + "\n"


def size_text(databases: Mapping[str, int]) -> str:
    lines = [
        "# HELP pgha_database_size_bytes The size of a database on this member.",
        "# TYPE pgha_database_size_bytes gauge",
        *(
            f'pgha_database_size_bytes{{datname="{_escaped(name)}"}} {size}'
            for name, size in databases.items()
        ),
    ]
    return "\n".join(lines) + "\n"


def _escaped(label: str) -> str:
    return label.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")
