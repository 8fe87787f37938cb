"""Errors that only PostgreSQL's log shows: applications get them, and no catalog changes."""

import re
import subprocess
from collections.abc import Iterator

from .model import VERIFICATION, Finding

SECONDS, LINES = 600, 5000
# Only the first severity of a line counts, and no indented line: a statement may quote an error.
LINE = re.compile(r"^(?!\s).{0,300}?\b([A-Z]+):  (?:\w{5}: )?(.{1,300})", re.MULTILINE)
DAMAGE = (
    f"Verify it with `sudo systemctl restart {VERIFICATION}`."
    ' See "The log reports damage" in docs/damage.md.'
)
POOLED = (
    "A client of the pooled port, such as a migration tool, may need a session of its own: connect"
    " it to the port for writes."
)
# A client chooses the names in a line's prefix, even without a login, and the text of a RAISE. A
# name with a line break can still forge an error, so findings from the log are only warnings.
SECOND_SEVERITY = re.compile(r"\b(?:FATAL|ERROR|LOG):  ")
# Kind, level, the start of the message, and what to do. Any client can cause those of the level
# "ok", and most are retried. Only the match is shown: the rest of a line may contain data.
ERRORS = (
    ("damage_logged", "warning",
     r'could not (?:open|read blocks? [\d.]+ in) file "(?:base|global|pg_tblspc)/[\w/.]+"'
     r"(?!: Too many)"
     r"|missing chunk number \d+ for toast value \d+ in \w+|compressed \w+ data is corrupt"
     r'|could not access status of transaction|index ".*" contains (?:unexpected zero|corrupted)'
     r" page|found \w+ \d+ from before rel\w+", DAMAGE),
    ("resource", "warning", "out of shared memory",
     "Raise max_locks_per_transaction, or use fewer tables and partitions in one transaction."),
    ("resource", "warning", "out of memory|could not resize shared memory segment",
     "Reduce work_mem, or add memory."),
    ("resource", "warning", "could not .*(?:No space left on device|Disk quota exceeded)",
     'See "A disk fills up" in docs/troubleshooting.md.'),
    ("resource", "warning", "could not .*(?:Input/output error|Read-only file system)",
     "Switch over to another member, and read `journalctl -k`."),
    ("resource", "warning", "could not .*Too many open files",
     "Reduce max_files_per_process, or raise the kernel's fs.file-max."),
    ("resource", "warning", "maximum number of prepared transactions reached",
     "Raise max_prepared_transactions."),
    ("session", "warning",
     r"you don't own a lock of type \w+|access to non-system (?:view|foreign table)"
     r"|unnamed prepared statement does not exist"
     r'|(?:cursor|prepared statement) "\w+" (?:does not exist|already exists)', POOLED),
    ("rejected", "ok",
     "deadlock detected|canceling statement due to (?:conflict with recovery|\\w+ timeout)"
     '|temporary file size exceeds "?temp_file_limit"?|no partition of relation ".*" found'
     '|password authentication failed for user "\\w+"|no pg_hba.conf entry for host "[^"]*"'
     '|pg_hba.conf rejects connection for host "[^"]*"|permission denied for \\w+ \\w+', ""),
)  # fmt: skip


def read(since: float, until: float) -> str:
    """Return the last lines that PostgreSQL and Patroni have logged between two times."""
    return subprocess.run(
        ["journalctl", "--quiet", "--output=cat", "--reverse", f"--lines={LINES}",
         f"--since=@{since:.6f}", f"--until=@{until + 1:.6f}", "_SYSTEMD_UNIT=patroni.service"],
        capture_output=True, encoding="utf-8", errors="replace",
    ).stdout  # fmt: skip


def _messages(log: str) -> Iterator[str]:
    """Yield the server's own errors. The log is reversed, so a CONTEXT precedes its message."""
    is_raised = False
    for level, text in LINE.findall(log):
        is_error = level in ("ERROR", "FATAL", "PANIC") or text.startswith("you don't own a lock")
        if is_error and not (is_raised or SECOND_SEVERITY.search(text)):
            yield text
        if level not in ("DETAIL", "HINT"):
            is_raised = level == "CONTEXT" and text.endswith(" at RAISE")


def errors(log: str) -> Iterator[Finding]:
    messages, period = [*_messages(log)], f"{SECONDS // 60} minutes"
    if log.count("\n") >= LINES:
        problem = f"only the last {LINES} lines of the log were searched, not all {period}"
        yield Finding("errors", "long_log", "ok", "", problem, "")
        period = f"{LINES} lines"
    for kind, level, pattern, advice in ERRORS:
        matches = [match[0] for match in map(re.compile(pattern).match, messages) if match]
        for text in dict.fromkeys(matches):
            problem = f"{text} ({matches.count(text)} in the last {period})"
            yield Finding("errors", kind, level, "", problem, advice)
