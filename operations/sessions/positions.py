"""`pgha positions`: show where the WAL of each member ends, without etcd and Patroni."""

import re

import click
import gevent

from agents.common.origin import LSN, lsn
from operations import sessions
from operations.patroni.early_failover import PROGRAM
from operations.util.failures import ProgramError
from pgha.cluster import Cluster
from pgha.postgres import positions
from pgha.postgres.positions import Wal
from pgha.procedures.upgrade.major import WORK
from pgha.text import listed, printable

# This also works with the program of version 0.5, since a cluster without etcd cannot be deployed.
SCRIPT = f"""
echo "upgrade $(cat {WORK}/state 2>/dev/null)"
exec runuser -u postgres -- sh -ec '
line=$({PROGRAM} position); echo "$line"; cd "$1"
echo "version $(cat PG_VERSION)"; echo system $(od -An -tu8 -N8 global/pg_control)
timeline=${{line#*: timeline }}; timeline=${{timeline%%,*}}
[ "$timeline" = 1 ] || cat "pg_wal/$(printf %08X "$timeline").history"' sh "$1"
"""
OUTPUT = re.compile(
    r"^upgrade ?(.*)\n.*: timeline (\d+), position (\d+) .*?(, running as the primary)?\n"
    r"version (\d+)\nsystem (\d+)",
    re.MULTILINE,
)


def compare(cluster: Cluster) -> None:
    """Print the positions, and name the right primary if there is one."""
    words = ["sh", "-c", SCRIPT, "sh", cluster.postgresql.data_dir]
    names = [member.name for member in cluster.postgres_members]
    reads = {name: gevent.spawn(sessions.output_of, name, words, "root") for name in names}
    members, errors = {}, {}
    for name, result in reads.items():
        status, output = result.get()
        if status == 0 and (wal := parse("\n".join(output))):
            members[name] = wal
        else:
            errors[name] = f"{name}: {printable(''.join(output[-1:])) or 'no answer'}"
    if not members:
        hint = "Try ssh to one as the deploying user."
        raise ProgramError("could not read the WAL of any member", [*errors.values()], hint)
    click.echo("\n".join([*positions.rows(members), *errors.values(), ""]))
    dedicated = [member.name for member in cluster.postgres_members if member.is_dedicated]
    name = positions.right_primary(members, dedicated)
    if errors:
        click.echo(f"{name} has all WAL of the members that could be read.")
        click.echo(f"Without {listed([*errors])}, commits that are only there would be lost.")
    else:
        click.echo(f"{name} has all WAL of the other members: it is the right primary.")


def parse(output: str) -> Wal | None:
    if not (values := OUTPUT.search(output)):
        return None
    upgrade, timeline, end, primary, version, system = values.groups()
    history = re.findall(rf"^(\d+)\t{LSN}", output, re.MULTILINE)
    return Wal(
        version=int(version),
        system=system,
        timeline=int(timeline),
        end=int(end),
        forks={int(number): lsn(high, low) for number, high, low in history},
        is_primary=bool(primary),
        is_kept=upgrade == "finished",
    )
