"""The tables and indexes with damaged pages, as the verification or a query has found them."""

import re
import subprocess
import time
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from . import journal, postgres, verification
from .model import VERIFICATION, Finding, Settings
from .verification import MISSING, Page, Result

RUNBOOK = 'See "Data is damaged" in docs/damage.md.'
REPAIR = f"Re-create this member with `pgha reinit`; a primary after `pgha switchover`. {RUNBOOK}"
START = f"`sudo systemctl restart {VERIFICATION}`"
NAMED_FILES = 10
PATH = re.compile(r"(?:global|(?:base|pg_tblspc/(?P<space>\d+)/\w+)/(?P<db>\d+))/(?P<node>\d+)")
GLOBAL_TABLESPACE = 1664
# For a TOAST table, the table that it belongs to.
RELATION = """SELECT to_json(type || ' ' || identity) FROM pg_filenode_relation({}, {}) id,
    pg_identify_object('pg_class'::regclass,
        coalesce((SELECT oid FROM pg_class WHERE reltoastrelid = id), id), 0)"""


class Database(NamedTuple):
    """`last_failure`: when a checksum was last wrong, or 0. Shared catalogs have the OID 0."""

    oid: str
    name: str
    is_checked: bool
    last_failure: float


def findings(settings: Settings, databases: Sequence[Database]) -> Iterator[Finding]:
    result = verification.last_result()
    pages = [
        (path, block)
        for path, block, fingerprint in result.damaged
        if verification.fingerprint(settings, (path, block)) == fingerprint
    ]
    for each in databases:
        if each.last_failure > result.finished:
            log = journal.read(each.last_failure - journal.SECONDS, each.last_failure)
            pages += (logged := verification.named_pages(settings.data_dir, log))
            # PostgreSQL forgets the failure in a crash, and often in a switchover.
            verification.remember(settings, logged)
            if not logged:
                yield Finding(
                    "pages", "damage", "failed", "a page", "a query has read a damaged page",
                    f"{START} finds its table. {RUNBOOK}", database=each.name,
                )  # fmt: skip
    named = filter(None, (_named(settings, databases, page) for page in dict(pages).items()))
    yield from islice(named, NAMED_FILES)
    yield _schedule(settings, result)


def _named(settings: Settings, databases: Sequence[Database], page: Page) -> Finding | None:
    """Return the finding for a page, unless its relation was dropped or rewritten since then."""
    path, block = page
    parts = PATH.match(path)
    database = parts and {each.oid: each.name for each in databases}.get(parts["db"] or "0")
    if not parts or not database:
        return None
    tablespace = (parts["space"] or 0) if parts["db"] else GLOBAL_TABLESPACE
    try:
        name = postgres.value(settings, RELATION.format(tablespace, parts["node"]), database)
    except postgres.NoAnswer:
        name = "a relation"
    if not name:
        return None
    is_missing = verification.fingerprint(settings, page) == MISSING
    problem = f"{name} is damaged: " + (
        f"{path} is missing or unreadable" if is_missing else f"block {block} of {path}"
    )
    return Finding("pages", "damage", "failed", name, problem, REPAIR, database=database)


def _schedule(settings: Settings, result: Result) -> Finding:
    timer = f"{VERIFICATION}.timer"
    if result.error:
        problem = f"the verification did not finish: {result.error}"
        return Finding("pages", "unverified", "warning", "", problem, f"{START} repeats it now.")
    if settings.schedule and subprocess.run(["systemctl", "-q", "is-active", timer]).returncode:
        return Finding("pages", "unverified", "warning", "", f"{timer} is stopped", "Deploy.")
    if result.finished:
        note = time.strftime("verified on %Y-%m-%d", time.gmtime(result.finished))
    else:
        note = f"not verified yet (schedule: {settings.schedule or 'never'})"
    return Finding("pages", "verified", "ok", "", note)
