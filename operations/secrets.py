"""The cluster's secrets on the control machine: load, create, require and replace them."""

import os
from dataclasses import replace
from functools import cache
from pathlib import Path

from pyinfra import host, state
from pyinfra.api import FunctionCommand

from pgha.model import secrets as secret_values
from pgha.model import sites
from pgha.model.cluster import Node
from pgha.model.deploy.record import PASSWORDS, Record
from pgha.model.errors import ClusterError
from pgha.model.postgres import logins
from pgha.model.secrets import Secrets, ca_rotation, git, store
from pgha.model.secrets.store import Source
from pgha.model.settings.repositories import MAIN
from pgha.model.tasks import command
from pgha.model.tls import CertificateAuthority, client_certificate, new_ca, utc_now
from pgha.operations import Commands, failed_hosts, operation, record, run
from pgha.operations.pgbackrest import passphrases
from pgha.operations.util import other_site
from pgha.operations.util.errors import report_errors
from pgha.operations.util.run_state import once, per_run
from pgha.operations.util.screen import say, tell

SECRETS_LOST = 'See "The secrets file is lost" in docs/secrets.md.'

_saved = per_run(list[Secrets])


@cache
@report_errors()
def secrets_source() -> Source:
    """Return the file or command with the secrets, as the environment or the settings say."""
    settings = {name: host.data.get(name) for name in store.SETTINGS}
    return store.source(os.environ, settings, run.inventory_directory(), run.inventory_file().stem)


@cache
@report_errors()
def secrets_are_new() -> bool:
    """Return whether this run creates the secrets, because there is no secrets file yet."""
    source = secrets_source()
    try:
        return store.is_new(source)
    except OSError as error:  # a parent directory is closed to this user
        raise ClusterError(
            f"could not look for {source.path}: {error.strerror}",
            "Set secrets_file to a file that you may read.",
        ) from None


@once
@report_errors()
def load_secrets() -> Secrets:
    """Return the cluster's secrets; without a secrets file, return new ones."""
    if secrets_are_new():
        keys = store.first_keys(secrets_source())
        new = secret_values.generate(_new_ca(), run.cluster().password_roles, keys)
        return _with_shared_passwords(new)
    return store.read(secrets_source())


@once
@report_errors()
def secrets_to_deploy() -> list[Secrets]:
    """Return the secrets that this run deploys, in order: see `secret_values.to_deploy`.

    With `secrets_command` alone, this run cannot change them. It deploys what that prints now.
    """
    current, options = load_secrets(), run.options()
    is_writable = secrets_source().is_writable
    passwords = options.rotate if is_writable else None
    roles = run.cluster().password_roles if run.includes_phase("patroni") else ()
    shared = _with_shared_passwords(current) if roles else current
    if passwords == "all":  # otherwise, a deleted role would return with a stolen password
        roles += tuple(name for name in current.roles if name not in run.cluster().postgresql.roles)
    if options.new_passphrase:
        shared = _with_new_passphrases(shared)
    steps = secret_values.to_deploy(shared, roles, passwords, options.ca, _new_ca)
    if is_writable:
        return steps
    _refuse_changes(current, steps[0])
    return [current]


def _with_new_passphrases(current: Secrets) -> Secrets:
    """Return the secrets with new passphrases, unless the last rotation is not complete."""
    cluster, number = run.cluster(), current.passphrase_number(MAIN)
    hint = 'See "Rotate the passphrase" in docs/secrets.md.'
    if cluster.other:
        raise ClusterError("cannot rotate the passphrase of a cluster with two sites", hint)
    if not secrets_source().is_writable:
        raise ClusterError("cannot store a new passphrase without secrets_store_command", hint)
    passphrases.require_repositories(cluster)
    if number > 1 and not passphrases.has_backups(cluster, current):
        run.report(f"\nPassphrase {number} is from an interrupted run. This one has created none.")
        return current
    names = [repository.name for repository in cluster.pgbackrest.all_repositories]
    return secret_values.rotate_passphrases(current, names)


def _other_site() -> other_site.Folder | None:
    cluster = run.cluster()
    return other_site.folder(cluster, run.inventory_directory()) if cluster.other else None


def _with_shared_passwords(own: Secrets) -> Secrets:
    other = _other_site()
    return sites.with_shared_passwords(run.cluster(), own, other.secrets) if other else own


def _refuse_changes(current: Secrets, wanted: Secrets) -> None:
    """Raise ClusterError if this run needs other secrets than those that a command has printed."""
    if run.options().rotate not in (None, "all"):
        raise ClusterError(
            "cannot rotate single passwords: they come from secrets_command",
            "Change them where that command reads them, then rotate all passwords.",
        )
    if missing := ", ".join(sorted(wanted.roles.keys() - current.roles.keys())):
        raise ClusterError(
            f"{secrets_source().name} has no password for the roles {missing}",
            f"Add them under `{secret_values.ROLES}:` where `secrets_command` reads them, and raise"
            f" `{secret_values.GENERATION}:` by one. With secrets_store_command, deploys do that.",
        )
    if names := ", ".join(secret_values.replaced_passwords(current, wanted)):
        raise ClusterError(
            f"{secrets_source().name} has other passwords than the first site: {names}",
            f"Copy them from there, and raise `{secret_values.GENERATION}:` by one.",
        )
    if wanted.ca != current.ca:
        raise ClusterError(
            "cannot add the next CA: the secrets come from secrets_command",
            f"Add it where that command reads them. {ca_rotation.ROTATION_HINT}",
        )


def refuse_empty_rotation() -> None:
    """Raise ClusterError if a command prints the passwords that a rotation should replace.

    Call it when all records are read. A run writes them last, so a killed one can be repeated.
    """
    source = secrets_source()
    if source.is_writable or run.options().rotate is None:
        return
    deployed = {each.settings.get(PASSWORDS) for each in record.applied.values()} - {None}
    if deployed == {load_secrets().passwords_fingerprint}:
        raise ClusterError(
            f"cannot rotate passwords: {source.name} has those that the hosts already use",
            "Change them where secrets_command reads them, and run this again. With"
            " secrets_store_command, pgha changes them itself.",
        )


@report_errors()
def require_secrets(purpose: str) -> Secrets:
    """Return the secrets of an existing cluster, or refuse to go on without a secrets file.

    + purpose: what needs them, as in "switchover needs Patroni's password"
    """
    if secrets_are_new() and secrets_source().command:
        raise ClusterError(
            f"{secrets_source().name} is empty: {purpose}", "The first deploy stores the secrets."
        )
    if secrets_are_new():
        raise ClusterError(
            f"there is no {secrets_source().path}: {purpose}",
            "Copy the file to this machine, or rename it if it has another name. The first deploy"
            " of a cluster creates it.",
        )
    return load_secrets()


def _new_ca() -> CertificateAuthority:
    cluster = run.cluster()
    return new_ca(cluster.general.name, cluster.tls.ca_days, utc_now())


@report_errors()
def require_private(source: Source) -> None:
    """Refuse a run that would write to a file in git, before it changes any host."""
    if not source.command:
        git.refuse_tracked(source.path)


def _keep_out_of_git(source: Source) -> None:
    """Make git ignore a file that a person has copied or renamed."""
    if source.command or secrets_are_new() or run.is_preview():
        return
    try:
        git.ignore(source.path)
    except ClusterError as error:  # this run may be a repair
        tell(f"Warning: {error}")
    except OSError:  # in a read-only folder, such as that of a mounted secret
        pass


def save_secrets(node: Node, secrets: Secrets) -> None:
    """Write new secrets to their file before any host gets one."""
    steps, other = [load_secrets(), *secrets_to_deploy()], _other_site()
    if secrets_are_new() or secrets != steps[0] or (other and other.is_new):
        # Each host leaves it to the first one, which may still fail while it is prepared.
        active = [each.name for each in node.cluster.hosts if each.name in run.active_hosts()]
        failed_hosts.indispensable().update(active[:1])
    if not run.first_of(node.cluster.hosts):
        return
    _keep_out_of_git(secrets_source())
    if other and other.is_new and secrets == steps[1]:
        require_private(other.source)
        create_file_of_second_site(other=other)
    if secrets_are_new():
        require_private(secrets_source())
        create_file()
    elif (index := steps.index(secrets)) > 0:
        require_private(secrets_source())
        replace_file(node=node, old=steps[index - 1], new=secrets)


@once
@report_errors()
def save_passwords() -> None:
    """Save the new passwords now: one of the user's own steps may need them before the deploy."""
    if not _saved():
        _save(secrets_to_deploy()[0])


def save_id(new_id: str) -> None:
    """Change only the ID of the stored secrets."""
    _save(_stored() or load_secrets(), new_id)


def _stored() -> Secrets | None:
    """Return what the source has now."""
    if _saved():
        return _saved()[-1]
    return None if secrets_are_new() else load_secrets()


def _save(new: Secrets, new_id: str = "") -> None:
    old = _stored()
    new = replace(new, id=new_id or (old or new).id)
    if new != old:
        store.save(old, new, secrets_source())
        _saved().append(new)


@operation("Write the new secrets file")
def create_file() -> Commands:
    """Write new secrets to the secrets file; `--dry` writes none."""
    source = secrets_source()
    yield FunctionCommand(_save, (load_secrets(),), {})
    say(f"the secrets are in {source.name}: keep a copy in a safe place")


@operation("Write the secrets file of the second site")
def create_file_of_second_site(other: other_site.Folder) -> Commands:
    """Write the secrets that the second site will use, since this one has to trust its CA."""
    new = sites.with_shared_passwords(other.cluster, other.secrets, secrets_to_deploy()[0])
    yield FunctionCommand(store.save, (None, new, other.source), {})
    say(f"the secrets of the second site are in {other.source.name}: keep a copy in a safe place")


@operation("Write new secrets to the secrets file")
def replace_file(node: Node, old: Secrets, new: Secrets) -> Commands:
    """Replace the secrets file; `--dry` leaves it unchanged.

    + old: its current content
    """
    behind = [
        member.name
        for member in node.cluster.hosts
        if record.applied.get(member.name, Record()).secrets != old.generation
    ]
    if state.is_executing and behind and ca_rotation.needs_every_host(old.ca, new.ca):
        raise ClusterError(
            f"could not verify that {behind[0]} uses the current CA",
            "Repair that host, then run this again to continue the rotation.",
        )
    source = secrets_source()
    yield FunctionCommand(_save, (new,), {})
    say(f"{source.name} has the new secrets: if this run is interrupted, run it again or deploy")


@operation("Create a client certificate")
def write_client_certificate(secrets: Secrets) -> Commands:
    """Write a key and a certificate for the role that `--data role=` names; `--dry` writes none."""
    cluster, role = run.cluster(), run.options().role
    if role not in cluster.postgresql.roles:
        raise ClusterError(
            f"there is no role {role}" if role else "no role given",
            f"Name one of postgresql_roles: {command('client-certificate', role='ROLE')}.",
        )

    def write() -> None:
        days = cluster.tls.certificate_days
        key, certificate = client_certificate(secrets.ca, role, days, utc_now())
        store.write_private(Path(f"{role}.key"), key)
        store.write_private(Path(f"{role}.crt"), certificate)
        # No refusal: a client needs its certificate before its rule changes.
        if not logins.accepts_certificate(cluster, role):
            tell(
                f"Warning: {role} cannot log in with this certificate yet\n"
                f"    HINT: Give it an access rule with the method cert, and deploy. {logins.SEE}"
            )

    yield FunctionCommand(write, (), {})
    say(f"created {role}.key and {role}.crt")
