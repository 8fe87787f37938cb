"""pgha as a packaged deploy, for your own project of pyinfra. docs/pyinfra.md has an example.

config.py needs the line `import pyinfra_pgha.configure`.
"""

from pyinfra.api import deploy

from pgha import project

__all__ = ["ca_certificate", "connection_url", "deploy_cluster"]


@deploy("pgha")
def deploy_cluster() -> None:
    """Make the hosts of the cluster match the inventory and the settings.

    Call it once, for all hosts. It changes nothing on those in none of pgha's groups: they wait.
    """
    context = project.context()
    from pgha.operations import packaged, startup

    startup.begin_at_call(context)
    packaged.deploy_cluster()


def connection_url(
    role: str, database: str = "", *, ca_file: str = "", pooled: bool = False
) -> str:
    """Return the URL with which a role writes to the cluster. No output shows its password.

    + database: by default, the first one that the role owns, or else the first of the settings
    + ca_file: the client's file with `ca_certificate()`; by default, ~/.postgresql/root.crt
    + pooled: connect through PgBouncer
    """
    project.context()
    from pgha.operations import clients

    return clients.connection_url(role, database, ca_file, pooled)


def ca_certificate() -> str:
    """Return the certificates with which a client verifies the cluster, as PEM."""
    project.context()
    from pgha.operations import clients

    return clients.ca_certificate()
