"""Which unknown host keys a run accepts, with the real `ssh -G`."""

import shutil

import pytest
from pyinfra.api import Config, Inventory, State
from pyinfra.context import ctx_inventory

from pgha.operations import sessions

pytestmark = pytest.mark.skipif(not shutil.which("ssh"), reason="there is no ssh")
STRICT = "StrictHostKeyChecking yes"


@pytest.mark.parametrize(
    ("config", "data", "expected"),
    [
        ("", {}, "accept-new"),
        ("StrictHostKeyChecking no", {}, "false"),
        (STRICT, {}, "true"),
        (f"Host 192.0.2.*\n{STRICT}", {}, "true"),
        (f"Match user deploy\n{STRICT}", {"ssh_user": "deploy"}, "true"),
        (f"Host other\n{STRICT}", {}, "accept-new"),
        (STRICT, {"ssh_strict_host_key_checking": "accept-new"}, "accept-new"),
        ("", {"ssh_strict_host_key_checking": "yes"}, "yes"),
    ],
)
def test_the_configuration_of_ssh_can_demand_known_keys(tmp_path, config, data, expected):
    (tmp_path / "config").write_text(f"{config}\n")
    data = {"ssh_hostname": "192.0.2.11", "ssh_config_file": str(tmp_path / "config"), **data}
    hosts = Inventory(([("db1", data)], {}))
    State(hosts, Config())
    with ctx_inventory.use(hosts):
        assert f"-oStrictHostKeyChecking={expected}" in sessions._ssh("db1", "true")
