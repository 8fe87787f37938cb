"""Passwords and certificates."""

import sys

import click

from pgha.cli.command_line import EXCLUDE, YES, command, excluding, run

HEADING = "Passwords and certificates"


@command(HEADING)
@click.argument("name", required=False)
@click.option("--all", "is_all", is_flag=True, help="Print the whole secrets file.")
def password(name: str | None, is_all: bool) -> None:
    """Print the password of a role, or another secret.

    \b
        pgha password app
    """
    if not (name or is_all):
        raise click.UsageError("Name a role, such as app, or add --all.")
    run("password", {"secret": name})


@command(HEADING)
@click.argument("kind", type=click.Choice(["passwords", "passphrase", "certificates", "ca"]))
@click.argument("names", nargs=-1)
@EXCLUDE
@YES
def rotate(kind: str, names: tuple[str, ...], exclude: tuple[str, ...], yes: bool) -> None:
    """Replace passwords, the backups' passphrase, certificates or the CA.

    The cluster keeps running. Without names, the passwords of the cluster and of all roles in the
    settings change; a terminal asks first. The CA takes two steps: give the new one
    to your clients between them. A new passphrase takes a full backup.

    \b
        pgha rotate passwords
        pgha rotate passwords app reporting
        pgha rotate passphrase
        pgha rotate certificates
        pgha rotate ca prepare
        pgha rotate ca replace
    """
    if kind == "passwords":
        asks = sys.stdin.isatty() and not (yes or names)
        data = {"secrets": ",".join(names) or None}
        run("rotate passwords", data, *excluding(exclude), confirms=asks)
    if kind == "passphrase":
        if names or exclude:
            raise click.UsageError("All repositories and hosts take part: name or exclude none.")
        asks = sys.stdin.isatty() and not yes
        run("rotate passphrase", None, confirms=asks)
    if kind == "ca" and names not in (("prepare",), ("replace",)):
        raise click.UsageError("Say which step: `pgha rotate ca prepare`, then `replace`.")
    if kind == "certificates" and names:
        raise click.UsageError("All certificates are renewed together: leave out the names.")
    run("rotate certificates", {"ca": names[0]} if names else None, *excluding(exclude))


@command(HEADING, "client-certificate")
@click.argument("role")
def client_certificate(role: str) -> None:
    """Create a certificate that replaces a role's password.

    \b
        pgha client-certificate reporting
    """
    run("client-certificate", {"role": role})
