"""Whether PostgreSQL starts with new parameters, tried on a temporary instance."""

import shlex
from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.agents.findings.memory import HostMemory
from pgha.agents.findings.trial import OPEN_FILES
from pgha.facts import Fact
from pgha.facts.host import MEMORY
from pgha.model.systems.logs import Cause, last_cause

# The instance shares nothing with the cluster. Its memory is compared with the host's instead of
# allocated, because the real instance is running, too.
# A new host has no data yet, and so nothing for pgha/agents/findings/trial.py to start with.
ISOLATED = {
    "listen_addresses": "",
    "unix_socket_directories": "/tmp",  # noqa: S108  # a private one, see PrivateTmp
    "shared_buffers": "1MB",
    "huge_pages": "off",
    "archive_mode": "off",
    "logging_collector": "off",
    "log_destination": "stderr",
    "log_min_messages": "warning",
    "log_line_prefix": "",
}
SECONDS = 60
# systemd removes the instance and its files, even if the connection is lost.
_UNIT = (
    "systemd-run --quiet --wait --collect -p User=postgres -p PrivateTmp=yes"
    f" -p KillSignal=SIGQUIT -p RuntimeMaxSec={SECONDS} -p LimitNOFILE={OPEN_FILES}"
)
# With --pipe, SELinux would have to let systemd use sshd's pipes: Enterprise Linux 10 does not.
_RUN = (
    """own=$(mktemp -d /run/pgha-parameters.XXXXXX) && trap 'rm -rf "$own"' EXIT && cd "$own" &&"""
    " cat >script && install -o postgres /dev/null output && chgrp postgres . && chmod 750 . &&"
    f' {{ {_UNIT} sh -c "sh $own/script >$own/output 2>&1" 2>&1; cat output; }}'
)
_SCRIPT = """
cd /tmp; PATH={bin}:$PATH
start() {{
    initdb -D data -A trust --no-sync --no-locale -E UTF8 >/dev/null &&
    for name in shared_memory_size shared_memory_size_in_huge_pages; do
        value=$(postgres -D data {options} -C $name) && echo "$name $value" || return
    done &&
    pg_ctl -D data -w -t 30 -l log -o {isolated} start >/dev/null &&
    psql -h /tmp -p {port} -XAtqc 'CREATE TABLE started ()' postgres &&
    printf '%s\n' {rules} >data/pg_hba.conf &&
    psql -h /tmp -p {port} -XAtqc "SELECT 'rule ' || error FROM pg_hba_file_rules
                                   WHERE error IS NOT NULL LIMIT 1" postgres && echo started
}}
start 2>errors || cat log errors 2>/dev/null
"""


class Start(TypedDict):
    """How a temporary instance started.

    + error: why it did not, or could not write; empty if it could
    + rule: what is wrong with a line of pg_hba.conf, "" for nothing
    + memory_mib, huge_pages: the shared memory that the parameters need
    """

    error: Cause
    rule: str
    memory_mib: int
    huge_pages: int
    host: HostMemory


def start_script(bin_dir: str, port: int, parameters: Mapping[str, Any], hba: Sequence[str]) -> str:
    """Return the script that `TemporaryInstance` reads from stdin."""
    options = _options(parameters)
    return _SCRIPT.format(
        bin=bin_dir, port=port, options=options, rules=" ".join(map(shlex.quote, hba)),
        isolated=shlex.quote(f"{options} {_options({**ISOLATED, 'port': port})}"),
    )  # fmt: skip


class TemporaryInstance(Fact[Start | None]):
    """Start PostgreSQL with parameters, without TCP, replication, archiving and large buffers.

    None means that PostgreSQL is not installed, or that the host did not answer. The script comes
    over stdin: systemd expands $ and % in arguments.
    """

    @override
    def command(self, bin_dir: str) -> StringCommand:
        return StringCommand(
            "if test -x", QuoteString(f"{bin_dir}/postgres"), "; then",
            f"echo MemTotal: $({MEMORY}); grep -E '^(CommitLimit|Huge[Pp]ages)' /proc/meminfo;"
            f" echo overcommit $(cat /proc/sys/vm/overcommit_memory); {_RUN}; fi",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Start | None:
        rows = [words for words in map(str.split, output) if len(words) > 1]
        values = {name.rstrip(":"): value for name, value, *_ in rows}
        return Start(
            rule=next((line[5:] for line in output if line.startswith("rule ")), ""),
            error=Cause() if output[-1] == "started" else _error(output),
            memory_mib=int(values.get("shared_memory_size", 0)),
            huge_pages=int(values.get("shared_memory_size_in_huge_pages", 0)),
            host=HostMemory(
                total_mib=int(values["MemTotal"]) >> 10,
                commit_limit_mib=int(values["CommitLimit"]) >> 10
                if values["overcommit"] == "2"
                else None,
                huge_pages=int(values["HugePages_Total"]),
                page_kib=int(values.get("Hugepagesize", 2048)),
            ),
        )


def _options(parameters: Mapping[str, Any]) -> str:
    """Return parameters as options for the command `postgres`."""
    return " ".join(f"-c {shlex.quote(f'{name}={value}')}" for name, value in parameters.items())


def _error(output: list[str]) -> Cause:
    """Return the cause; without a fatal error, it is the last line."""
    return last_cause(output) or Cause(output[-1])
