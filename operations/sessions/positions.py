"""`pgha positions`: show where the WAL of each member ends, without etcd and Patroni."""

import re

import click
import gevent

from pgha.agents.common.wal import parse_lsn
from pgha.model.cluster import Cluster
from pgha.model.postgres import positions
from pgha.model.postgres.positions import Wal
from pgha.model.procedures.upgrade.major import WORK
from pgha.model.text import listed, printable
from pgha.operations import sessions
from pgha.operations.patroni.early_failover import PROGRAM
from pgha.operations.util import ssh
from pgha.operations.util.failures import AGAIN, ProgramError

# This also works with the program of version 0.5, since a cluster without etcd cannot be deployed.
SCRIPT = f"""
echo "upgrade $(cat {WORK}/state 2>/dev/null)"
exec runuser -u postgres -- sh -ec '
line=$({PROGRAM} position); echo "$line"; cd "$1"
version=$(cat PG_VERSION); echo "version $version"; echo system $(od -An -tu8 -N8 global/pg_control)
timeline=${{line#*: timeline }}; timeline=${{timeline%%,*}}
[ "$timeline" != 1 ] || exit 0
history=pg_wal/$(printf %08X "$timeline").history; cat "$history"
export PATH=/usr/lib/postgresql/$version/bin:/usr/pgsql-$version/bin:$PATH LC_ALL=C TZ=UTC
fork=$(grep . "$history" | tail -n 1 | cut -f 2)
pg_waldump -p pg_wal -t "$timeline" -s "$fork" -n 1 2>/dev/null || true' sh "$1"
"""
SECONDS = 60
OUTPUT = re.compile(
    r"^upgrade ?(.*)\n.*: timeline (\d+), position (\d+) .*?(, running as the primary)?\n"
    r"version (\d+)\nsystem (\d+)",
    re.MULTILINE,
)


def compare(cluster: Cluster) -> None:
    """Print the positions, and name the right primary if there is one."""
    members, errors = {}, {}
    for name, (status, output) in _read(cluster).items():
        if status == 0 and (wal := parse("\n".join(output))):
            members[name] = wal
        else:
            reason = ssh.reason(name, "\n".join(output).encode())
            errors[name] = f"{name}: {printable(reason)}"
    hint = ssh.hint(" ".join(errors.values()), AGAIN)
    if members:
        unread = [f"{name} could not be read." for name in errors]
        click.echo("\n".join([*positions.rows(members), *unread, ""]))
        dedicated = [member.name for member in cluster.postgres_members if member.is_dedicated]
        name = positions.right_primary(members, dedicated)
        if not errors:
            click.echo(f"{name} has all WAL of the other members: it is the right primary.")
            return
        click.echo(f"{name} has all WAL of the members that could be read.")
        hint = f"If you choose {name}, commits that are only on {listed([*errors])} are lost."
    raise ProgramError(f"could not read the WAL of {listed([*errors])}", [*errors.values()], hint)


def _read(cluster: Cluster) -> dict[str, tuple[int, list[str]]]:
    """Return the status and the output of the script, by member."""
    words = ["sh", "-c", SCRIPT, "sh", cluster.postgresql.data_dir]
    names, results = [member.name for member in cluster.postgres_members], {}
    while names:
        reads = {name: gevent.spawn(sessions.output_of, name, words, "root") for name in names}
        gevent.joinall(reads.values(), SECONDS)  # a disk may hang
        for name, read in reads.items():
            results[name] = read.get() if read.ready() else (1, [])
        names = sessions.confirm_host_keys(names)
    return results


def parse(output: str) -> Wal | None:
    if not (values := OUTPUT.search(output)):
        return None
    upgrade, timeline, end, primary, version, system = values.groups()
    history = re.findall(r"^(\d+)\t([0-9A-F]+/[0-9A-F]+)", output, re.MULTILINE)
    return Wal(
        version=int(version),
        system=system,
        timeline=int(timeline),
        end=int(end),
        forks={int(number): parse_lsn(lsn) for number, lsn in history},
        promotion="".join(re.findall(r"^rmgr: .*desc: (.*)", output, re.MULTILINE)),
        is_primary=bool(primary),
        is_kept=upgrade == "finished",
    )
