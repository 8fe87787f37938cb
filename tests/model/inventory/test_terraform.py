"""An inventory from the output of OpenTofu or Terraform."""

import json

import pytest

from pgha.inventory import terraform
from pgha.model.errors import ClusterError

HOSTS = {"db1": {"address": "10.0.0.1", "ssh_hostname": "", "zone": None, "groups": ["etcd"]}}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("output", [HOSTS, {"pgha_hosts": {"value": HOSTS}, "vpc": {"value": 1}}])
def test_one_output_or_all(tmp_path, output, encoding):
    (tmp_path / "hosts.json").write_text(json.dumps(output), encoding)
    data = {"address": "10.0.0.1", "ssh_hostname": "10.0.0.1", "ssh_user": "debian"}
    groups = terraform.groups(f"{tmp_path}/inventory.py", ssh_user="debian")
    assert groups == {"etcd": [("db1", data)]}


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("pgha_hosts = {}", "is not JSON"),
        ("{}", "no map of hosts"),
        ('["10.0.0.1"]', "no map of hosts"),
        ('{"db1": "10.0.0.1"}', "groups of db1"),
        ('{"db1": {"groups": ["etcd", "postgresql"]}}', "groups of db1"),
    ],
)
def test_other_content_is_refused(tmp_path, text, problem):
    (tmp_path / "hosts.json").write_text(text)
    with pytest.raises(ClusterError, match=problem):
        terraform.groups(f"{tmp_path}/inventory.py")
