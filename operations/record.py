"""Record on each host what a run has applied to it. See pgha/model/deploy/record.py."""

from dataclasses import replace

from pyinfra import host

from pgha.model.cluster import Node
from pgha.model.databases import deleted_roles
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.secrets import Secrets
from pgha.operations import Commands, operation, run
from pgha.operations.util import files
from pgha.operations.util.files import File

NAME = "Record the applied settings"

applied: dict[str, Record] = {}
"""By host name, the record that preflight has read, or that this run has written since."""


def remember(name: str, record: Record) -> None:
    """Keep what preflight has read."""
    applied[name] = record


def save_settings(node: Node, secrets: Secrets) -> None:
    """Record the settings, unless this run applied only the settings of some phases."""
    if run.options().phases is None:
        new = record.declared(node.cluster, node.host, secrets)
        settings = {**new.settings, record.PASSWORDS: secrets.passwords_fingerprint}
        save(new=replace(new, settings=settings))


@operation(NAME)
def save_new_roles(node: Node) -> Commands:
    """Record roles before they are created, in case they leave the settings after a failed run."""
    old = applied.get(node.name, Record())
    if not old.settings:
        host.noop("there is no record yet")
        return
    roles = deleted_roles.known([old.settings, record.settings(node.cluster)])
    yield from _write(replace(old, settings={**old.settings, deleted_roles.FORMER: roles}))


@operation(NAME)
def save_objects(node: Node) -> Commands:
    """Record the roles and databases as soon as they exist, in case this run does not end.

    Otherwise, a privilege that leaves the settings before the next complete run would stay.
    """
    old = applied.get(node.name, Record())
    if not old.settings:
        host.noop("there is no record yet")
        return
    wanted = record.settings(node.cluster)
    objects = {name: wanted[name] for name in ("postgresql_roles", "postgresql_databases")}
    yield from _write(replace(old, settings={**old.settings, **objects}))


@operation(NAME)
def save(new: Record) -> Commands:
    """Write the record of this host. Call this last, when everything has succeeded on all hosts."""
    yield from _write(new)


def _write(new: Record) -> Commands:
    old = applied.get(new.name)
    earlier = [each.settings for each in (old, *applied.values()) if each]
    new = replace(new, settings=deleted_roles.remembered(new.settings, earlier))
    if old == new:
        host.noop("nothing has changed")
        return
    names = sorted(files.read_names[new.name].union(old.read_names if old else ()))
    new = replace(
        new,
        read_paths=" ".join(name for name in names if name.startswith("/")),
        read_units=" ".join(name for name in names if not name.startswith("/")),
    )
    yield from files.write([File(record.FILE, new.text(), mode="600")])
    applied[new.name] = new
