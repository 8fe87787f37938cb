"""The running cluster of running.py, and this machine as another host, which comes first.

Each command on a fake host adds its arguments for sudo and the shell to the file `commands`.
"""

import json as _json
import os as _os
from pathlib import Path as _Path

from pyinfra.connectors.fake import FakeConnector as _Fake

from tests.inventories import running as _running

_run = _Fake.run_shell_command


def _logged(self, command, *more, **options):
    given = {key: options.get(f"_{key}") for key in ("sudo", "sudo_user", "shell_executable")}
    with _Path("commands").open("a") as log:
        log.write(_json.dumps({"host": self.host.name, "command": str(command), **given}) + "\n")
    return _run(self, command, *more, **options)


_Fake.run_shell_command = _logged  # type: ignore[method-assign]
web = [(_os.environ.get("PGHA_WEB", "@local"), {"force": True, "secrets_file": "of the web"})]
etcd, postgres = _running.etcd, _running.postgres
haproxy, pgbackrest = _running.haproxy, _running.pgbackrest
