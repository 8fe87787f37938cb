"""Create the folder of a cluster from a PostgreSQL that runs already."""

import runpy
import shlex
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import click

from pgha import PROJECT
from pgha.cli import new
from pgha.facts import MARKING_SHELL
from pgha.facts.old_host import HostBeforeAdoption
from pgha.model.errors import ClusterError
from pgha.model.inventory import examples, is_host_address
from pgha.model.procedures.adopt import OldHost, refusals
from pgha.model.procedures.adopt.settings import beside_backups, settings
from pgha.model.settings.literals import wrapped
from pgha.operations.util import files, ssh

REPOSITORY = runpy.run_path(str(PROJECT / "group_data/all.py"))["pgbackrest_repository_path"]


def describe(folder: Path, address: str, given: Mapping[str, str | None], asks: bool) -> list[Path]:
    """Write inventory and settings for the server at an address, and return their paths.

    + given: the answers to the questions of `pgha new` that options have given
    """
    if not is_host_address(address):
        raise ClusterError(f"--from cannot be {address!r}", "Use the IPv4 address of the host.")
    examples.refuse([address], "--from")
    if any((folder / name).exists() for name in ("inventory.py", "group_data/all.py")):
        raise ClusterError(f"{folder} has a cluster already", "Choose another name, or edit it.")
    missing = [key for key in ("haproxy", "backup", "clients", "user") if not given[key]]
    if missing and not asks:  # `pgha new` would write examples
        raise click.UsageError(f"Add --{', --'.join(missing)}.")
    user = given["user"] or click.prompt(new.QUESTIONS["user"], err=True)
    old = _read(address, user)
    server = refusals.server_of(address, old)
    existing = [member["address"] for member in old["members"] or ()] or [address]
    for member in existing:  # ALTER SYSTEM is not replicated, so the primary's parameters count
        if server["in_recovery"] and member != address:
            server = refusals.server_of(member, _read(member, user))
    more = given["database"]
    if more is None and asks and len(existing) < 3:
        question = "Addresses of more database hosts, which become replicas"
        more = click.prompt(question, default="", show_default=False, err=True)
    addresses = dict.fromkeys([*existing, *(more or "").replace(",", " ").split()])
    paths = new.create(folder, {**given, "user": user, "database": ",".join(addresses)}, asks)
    file = folder / "group_data" / "all.py"
    created = runpy.run_path(str(file))
    bucket = created.get("pgbackrest_bucket")
    values = {
        "clients": created["cluster_client_networks"],
        **({"bucket": bucket} if bucket else {"repository": _repository_path(folder, user)}),
        **settings(old, server),
    }
    literals = {name: wrapped(value) for name, value in values.items()}
    name = folder.resolve().name
    file.write_text(files.render("cluster/adopted.py.j2", name=name, address=address, **literals))
    return paths


def _repository_path(folder: Path, user: str) -> str:
    """Return the default, unless the repository host has old backups there."""
    ((_, data),) = runpy.run_path(str(folder / "inventory.py"))["pgbackrest"]
    # The preview that follows reports the same error.
    with suppress(ClusterError):
        if _read(data["ssh_hostname"], user)["archives"]:
            return beside_backups(REPOSITORY)
    return str(REPOSITORY)


def _read(address: str, user: str) -> OldHost:
    fact = HostBeforeAdoption()
    command = f"sudo -n {MARKING_SHELL} -c {shlex.quote(str(fact.command(REPOSITORY)))}"
    done = subprocess.run(
        [*ssh.program(), "-T", f"-oConnectTimeout={ssh.CONNECT_SECONDS}", "-l", user, address,
         command],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
    )  # fmt: skip
    old = fact.process(done.stdout.splitlines()) if done.returncode == 0 else None
    if old is None:
        reason = ssh.reason(address, done.stderr.encode())
        hint = f"`ssh {user}@{address} sudo true` must work without a password."
        raise ClusterError(f"could not read {address}: {reason}", ssh.hint(reason, hint))
    return old
