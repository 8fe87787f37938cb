"""What a deploy records on a host, besides its settings."""

import pytest

from pgha.model.cluster import Node
from pgha.model.deploy.record import PASSWORDS, Record
from pgha.model.settings.options import Options
from pgha.operations import record, run
from tests.support.clusters import SECRETS, cluster_with
from tests.support.harness import PLATFORMS


def test_a_complete_deploy_records_its_passwords(monkeypatch: pytest.MonkeyPatch) -> None:
    saved: list[Record] = []
    monkeypatch.setattr(run, "options", Options)
    monkeypatch.setattr(record, "save", lambda new: saved.append(new))
    cluster = cluster_with()
    record.save_settings(Node(cluster, cluster.host("node1"), PLATFORMS["debian"]), SECRETS)
    assert saved[0].settings[PASSWORDS] == SECRETS.passwords_fingerprint
