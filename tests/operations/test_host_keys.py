"""Which unknown host keys a run accepts, with the real `ssh -G`."""

import shutil

import pytest
from pyinfra.api import Config, Inventory, State
from pyinfra.connectors.ssh import SSHConnector
from pyinfra.context import ctx_inventory

from operations import sessions
from operations.util import patches, ssh

pytestmark = pytest.mark.skipif(not shutil.which("ssh"), reason="there is no ssh")
STRICT = "StrictHostKeyChecking yes"


@pytest.mark.parametrize(
    ("config", "data", "expected"),
    [
        ("", {}, "accept-new"),
        ("StrictHostKeyChecking no", {}, "accept-new"),
        (STRICT, {}, "yes"),
        (f"Host 192.0.2.*\n{STRICT}", {}, "yes"),
        (f"Match user deploy\n{STRICT}", {"ssh_user": "deploy"}, "yes"),
        (f"Host other\n{STRICT}", {}, "accept-new"),
        (STRICT, {"ssh_strict_host_key_checking": "accept-new"}, "accept-new"),
        ("", {"ssh_strict_host_key_checking": "yes"}, "yes"),
    ],
)
def test_the_configuration_of_ssh_can_demand_known_keys(
    tmp_path, monkeypatch, config, data, expected
):
    (tmp_path / "config").write_text(f"{config}\n")
    data = {"ssh_hostname": "192.0.2.11", "ssh_config_file": str(tmp_path / "config"), **data}
    hosts = Inventory(([("db1", data)], {}))
    State(hosts, Config())
    monkeypatch.setattr(SSHConnector, "make_paramiko_kwargs", SSHConnector.make_paramiko_kwargs)
    patches.choose_login(ssh.paramiko_arguments)
    connector = hosts.get_host("db1").connector
    assert isinstance(connector, SSHConnector)
    arguments = connector.make_paramiko_kwargs()
    assert arguments["_pyinfra_ssh_strict_host_key_checking"] == expected
    with ctx_inventory.use(hosts):
        assert f"StrictHostKeyChecking={expected}" in sessions._ssh("db1", "true")
