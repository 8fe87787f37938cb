"""What the tests of upgrades share: the command, clients that count their writes, and updates."""

import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

from pgha.chaos import clients, invariants
from pgha.chaos.clients import LoadResult
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed import control, system

CONFIRM = ("--confirm", "pgha")
# Packs the installed packages again with a higher version, into a suite for security updates. Their
# scripts stay, and so try to restart the services.
PUBLISH = r"""
set -eu; umask 022; mkdir -p /srv/updates; cd /srv/updates; rm -f *.deb
for name in {names}; do
    dpkg-query -W -f '${{Status}}' $name 2>/dev/null | grep -q ' installed' || continue
    old=$(dpkg-query -W -f '${{Version}}' $name)
    [ -d /srv/unpacked/$name ] || {{
        mkdir -p /srv/unpacked; apt-get -qq download $name=$old 2>/dev/null
        dpkg-deb -R $name*.deb /srv/unpacked/$name; rm $name*.deb; }}
    sed -i "s/^Version: .*/Version: $old.1/" /srv/unpacked/$name/DEBIAN/control
    dpkg-deb -Znone -b /srv/unpacked/$name ./updated-$name.deb >/dev/null
done
for file in $(ls | grep '[.]deb$'); do
    dpkg-deb -f $file; echo "Filename: ./$file"; echo "Size: $(stat -c %s $file)"
    echo "SHA256: $(sha256sum <$file | cut -c 1-64)"; echo
done >Packages
printf 'Suite: testbed-security\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" \
    $(sha256sum <Packages | cut -c 1-64) $(stat -c %s Packages) >Release
echo 'deb [trusted=yes] file:/srv/updates ./' >/etc/apt/sources.list.d/updates.list
apt-get -qq update
"""


def publish_updates(*names: str) -> None:
    """Offer every host a security update of those packages that it has."""
    publish = PUBLISH.format(names=" ".join(names))
    with ThreadPoolExecutor() as pool:
        [*pool.map(lambda host: bed.on(host, publish, timeout=deadlines.INSTALL), bed.HOSTS)]


def change_settings(**changes: object) -> None:
    """Change postgresql_version or packages_source, as a user would in group_data."""
    system.record(bed.NAME, replace(system.system_of(bed.NAME), **changes))  # type: ignore[arg-type]


def start_pgha(*arguments: str) -> subprocess.Popen[str]:
    """Start the command `pgha`. Its `stdout` has all that it prints."""
    return subprocess.Popen(
        [sys.executable, "-m", "pgha", *arguments],
        env={**os.environ, "PGHA_CLUSTER": str(bed.ROOT / control.INVENTORY)},
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )  # fmt: skip


def pgha(*arguments: str, status: int = 0) -> str:
    """Run the command `pgha`, and return all that it has printed."""
    with start_pgha(*arguments) as process:
        try:
            output, _ = process.communicate(timeout=3 * deadlines.DEPLOY)
        finally:
            process.kill()
    print(f"$ pgha {' '.join(arguments)}\n{output}")
    assert process.returncode == status, output
    return output


@dataclass
class Clients:
    """The clients of the port for writes, and those of the pooled port."""

    direct: LoadResult
    pooled: LoadResult

    @property
    def pooled_errors(self) -> list[str]:
        return sorted({write.error for write in self.pooled.writes if write.error})

    @property
    def seconds(self) -> tuple[float, float]:
        """Return how long writes stopped on the port for writes, and how long pools waited."""
        return invariants.outage(self.direct.writes), invariants.outage(self.pooled.writes)


@contextmanager
def writing() -> Iterator[Clients]:
    """Write through both ports during the block, and assert that no acknowledged write is lost."""
    with TemporaryDirectory() as folder, ExitStack() as stack:
        results = []
        for port in (bed.RW, bed.POOLED):
            plan = replace(
                control.load_plan(bed.NAME, port), read=None, nodes={}, table=f"writes_{port}",
                pause=0.02,
            )  # fmt: skip
            results.append(stack.enter_context(clients.load(plan, Path(folder) / str(port))))
        yield (both := Clients(*results))
    print("writes stopped for {:.1f} s, pools waited {:.1f} s".format(*both.seconds))
    for result in results:
        assert invariants.lost_writes(result.writes, result.stored) == []
        assert invariants.rejected_writes(result.writes, result.stored) == []


# Clients of the pooled port keep their connections when these are upgraded.
BEHIND_THE_POOLS = ("postgresql-17", "patroni", "pgbackrest", "etcd-server", "haproxy")


MAJOR = ("upgrade", "--major", "18")
# 17.12 is newer than 18.6, which does not know this option of columns.
WITHOUT_ATTVER = """
UPDATE pg_attribute SET attoptions = nullif(
    array(SELECT o FROM unnest(attoptions) o WHERE o NOT LIKE 'pg_attver=%'), '{}')
WHERE array_to_string(attoptions, ',') LIKE '%pg_attver=%';
"""


def make_upgradable() -> None:
    databases = ("postgres", "template1", "app")
    bed.sql(bed.primary(), "".join(f"\\c {name}\n{WITHOUT_ATTVER}" for name in databases))


def started(host: str, unit: str) -> str:
    """Return what changes when a unit restarts."""
    return bed.on(host, f"systemctl show -p InvocationID --value {unit}")


def is_ready() -> bool:
    # The last command of a killed run continues on its host, and may begin a switchover.
    if any(bed.on(host, "pgrep -x sudo", check=False) for host in bed.NODES):
        return False
    return bed.TARGET.is_healthy()
