"""How long a lost primary can hold the archive lock."""

import configparser

import pytest

from pgha.operations.pgbackrest import hosts
from tests.support import harness
from tests.support.clusters import OFFSITE


@pytest.mark.parametrize(("name", "seconds"), [("main", 30), ("offsite", 120)])
def test_a_push_times_out_sooner_on_the_repository_host_than_in_a_bucket(name, seconds):
    case = {
        "cluster": {"pgbackrest_repositories": [OFFSITE]},
        "facts": {"FilesAndUnits": {"paths": "none"}},
    }
    files = harness.run(hosts.configure_database_host, case).files
    config = configparser.ConfigParser(interpolation=None)
    config.read_string(files[f"{hosts.PUSH_CONFIG}-{name}.conf"])
    assert config.getint("global:archive-push", "protocol-timeout") == seconds
