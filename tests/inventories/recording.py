"""The running cluster and four other hosts, which record how pyinfra treats them.

The file `record` gets a line for each login, and one with the arguments of each command. The first
command that installs the firewall's rules on node1 fails.
"""

import json as _json
from pathlib import Path as _Path

import gevent as _gevent
from pyinfra.connectors.fake import FakeConnector as _Fake
from pyinfra.connectors.util import CommandOutput as _Output

from tests.inventories import running as _running
from tests.support.simulation import HISTORY as _HISTORY

_run, _connect = _Fake.run_shell_command, _Fake.connect
_logins: list[str] = []


def _record(**values):
    with _Path("record").open("a") as file:
        file.write(_json.dumps(values, default=str) + "\n")


def _recorded(self, command, print_output=False, print_input=False, **arguments):
    # The history is written beside the operations.
    operation = None if _HISTORY in str(command) else self.host.executing_op_hash
    names = self.state.get_op_meta(operation).names if operation else ()
    fails = (
        self.host.name == "@fake/node1" and "irewall" in str(names) and "pgha-new" in str(command)
    )
    _record(host=self.host.name, arguments=arguments, fails=fails, changes=bool(operation))
    return (False, _Output([])) if fails else _run(self, command, **arguments)


def _counted(self):
    _logins.append(self.host.name)
    _record(logins=len(_logins))
    _gevent.sleep(0.01)
    _logins.remove(self.host.name)
    _connect(self)


_Fake.run_shell_command = _recorded  # type: ignore[method-assign]
_Fake.connect = _counted  # type: ignore[method-assign]
web = [f"@fake/web{number}" for number in range(4)]
etcd, postgres = _running.etcd, _running.postgres
haproxy, pgbackrest = _running.haproxy, _running.pgbackrest
