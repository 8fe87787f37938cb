"""pgBackRest over TLS instead of SSH, switched with one setting while WAL is archived."""

import json
from functools import partial

import pytest

from pgha.model.tls import ServiceIdentity
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import PGBACKREST, archive_wal, has_segments, info, switch_wal

pytestmark = [pytest.mark.backup, pytest.mark.long]
TLS = ("--data", "pgbackrest_transport=tls")
NODE1 = bed.HOSTS["node1"].address


@pytest.fixture(scope="module")
def over_tls(deployed: None) -> None:
    """The cluster with pgBackRest over TLS."""
    first, again = bed.deploy(*TLS), bed.deploy(*TLS)
    assert "Configure WAL archiving" in first.changes
    assert again.changes == []


def test_archiving_and_backups_work_over_tls(cluster: None, over_tls: None) -> None:
    archive_wal()
    before = [backup["label"] for backup in info()["backup"]]
    bed.on("pgbackrest", "systemctl start pgbackrest-backup@incr")
    assert len(info()["backup"]) == len(before) + 1
    assert "status: ok" in bed.on("node2", f"{PGBACKREST} info")


def test_a_broken_repository_does_not_affect_the_other_over_tls(
    cluster: None, over_tls: None
) -> None:
    path = "/data/second"
    second = {"name": "second", "type": "posix", "path": path, "retention_days": 7,
              "full_schedule": "Sun 05:00"}  # fmt: skip
    two = (*TLS, "--data", f"pgbackrest_repositories={json.dumps([second])}")
    bed.deploy(*two)
    try:
        assert {backup["database"]["repo-key"] for backup in info()["backup"]} == {1, 2}
        bed.on("pgbackrest", f"mv {path} {path}.away && touch {path}")
        try:
            segments = [switch_wal() for _ in range(3)]
            is_archived = partial(has_segments, 1, *segments)
            bed.wait_until("archiving to the other one", is_archived, deadlines.ARCHIVED)
            bed.on("pgbackrest", "systemctl start pgbackrest-backup@diff")
        finally:
            bed.on("pgbackrest", f"rm {path} && mv {path}.away {path}")
        is_archived = partial(has_segments, 2, *segments)
        bed.wait_until("archiving to the repaired one", is_archived, deadlines.ARCHIVED)
        assert bed.deploy(*two).changes == []
    finally:
        bed.deploy(*TLS)
        bed.on("pgbackrest", f"rm -rf {path}")


def test_ssh_trust_is_revoked(cluster: None, over_tls: None) -> None:
    leftovers = (
        "cd /var/lib/postgresql/.ssh; grep -h pgha: authorized_keys known_hosts"
        "; ls /usr/local/sbin/pgha-ssh-filter /etc/ssh/ssh_config.d/10-pgha.conf 2>/dev/null"
    )
    for host in (*bed.NODES, "pgbackrest"):
        assert bed.on(host, leftovers, check=False) == "", host


@pytest.mark.parametrize("service", ["postgres", "etcd"])
def test_pgbackrest_rejects_other_services_certificates(
    cluster: None, over_tls: None, service: str
) -> None:
    # The server completes a handshake with every client, but serves only those whose certificate
    # has an authorized common name. A valid certificate of this CA is not enough.
    folder = bed.on("node1", "mktemp -d")

    def info_with(identity: ServiceIdentity) -> str:
        bed.on(
            "node1",
            f"cd {folder} && cp {identity.key} tls.key && cp {identity.certificate} tls.crt"
            f" && sed 's,/etc/pgha/pgbackrest/tls,{folder}/tls,' /etc/pgbackrest.conf >config"
            f" && chown -R postgres {folder} && chmod 600 {folder}/*",
        )
        show_info = f"timeout 60 pgbackrest --stanza=pgha --config={folder}/config info 2>&1"
        return bed.on("node1", f"runuser -u postgres -- {show_info}", check=False)

    try:
        # The copied configuration works with pgBackRest's own key and certificate.
        assert "status: ok" in info_with(ServiceIdentity("pgbackrest", "node1"))
        assert "status: error" in info_with(ServiceIdentity(service, "node1"))
    finally:
        bed.on("node1", f"rm -r {folder}")


def test_database_hosts_cannot_reach_each_others_pgbackrest(cluster: None, over_tls: None) -> None:
    probe = f"timeout 3 bash -c '</dev/tcp/{NODE1}/8432' 2>/dev/null && echo open || echo closed"
    assert bed.on("pgbackrest", probe) == "open"
    assert bed.on("node2", probe) == "closed"
    assert bed.on("outsider", probe) == "closed"


def test_the_cluster_returns_to_ssh(over_tls: None) -> None:
    assert "Exchange SSH keys" in bed.deploy().changes
    assert bed.deploy().changes == []
    for host in (*bed.NODES, "pgbackrest"):
        assert bed.on(host, "ss -Hltn sport = :8432") == "", host
    archive_wal()
