"""`pgha psql` with this machine as the host: python -m tests.support.local_login HOME ARGUMENTS.

HOME has the primary's socket and data, and HOME/replica those of a replica.
"""

import os
import shlex
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock, patch

import pyinfra_cli  # noqa: F401  # it patches the standard library for gevent, as in a run

from pgha.cli.commands import operating
from pgha.model.errors import ClusterError
from pgha.operations import sessions
from pgha.operations.sessions import login
from pgha.operations.util import connection
from tests.support.local_postgres import Server

PASSWORD = "known-password"


def main(home: Path, arguments: list[str]) -> None:
    server = Server(home)

    def ssh(name: str, command: str, *_: object, **__: object) -> list[str]:
        with (home / "commands").open("a") as log:  # what sudo would log
            log.write(f"{command}\n")
        if name == "replica":
            command = command.replace(f"-h {home} ", f"-h {home}/replica ")
        path = f"PATH={server.bin}:/usr/bin:/bin"
        user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        return [*user, "env", "-i", path, f"HOME={home}", "sh", "-c", f"cd /; exec {command}"]

    def unlisted(name: str, script: str, real: Any = login.unlisted) -> Any:
        if name == "replica":
            script = script.replace(f"-h {home} ", f"-h {home}/replica ")
        return real(name, script, str(home))

    postgresql = SimpleNamespace(port=server.port, data_dir=str(server.data))
    cluster = SimpleNamespace(postgresql=postgresql, password_roles=("app",))
    secrets = SimpleNamespace(roles={"app": PASSWORD})
    store = Mock(**{"read.return_value": secrets})
    if os.environ.get("NO_SECRETS"):
        store.read.side_effect = ClusterError("could not read the secrets", "")
    with (
        patch.multiple(
            sessions, _ssh=ssh, _sudo=lambda words, _: shlex.join(words),
            find_member=lambda _, is_replica=False: "replica" if is_replica else "primary",
        ),
        patch.multiple(
            login, SOCKET_DIR=str(home), unlisted=unlisted, store=store, secrets_source=Mock(),
            inventory=Mock(get_host=lambda _: None), audit=Mock(),
        ),
        patch.object(connection, "given_sudo_password", lambda _: ""),
        patch.object(operating, "enter", lambda _: cluster),
    ):  # fmt: skip
        try:
            operating.psql.main(arguments)
        except ClusterError as error:
            print(error, file=sys.stderr)
            sys.exit(getattr(error, "status", 1))


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
