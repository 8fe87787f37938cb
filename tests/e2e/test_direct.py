"""Clients that bypass HAProxy: libpq finds the primary or a standby among the members."""

import json

import psycopg
import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed.hosts import SUBNETS

MEMBERS = ",".join(bed.HOSTS[node].address for node in bed.NODES)
# This machine's address in the network of the containers.
HERE = f"{SUBNETS[bed.NAME]}.1/32"
IN_RECOVERY = "SELECT pg_is_in_recovery()"


def finds_standby(attributes: str) -> bool:
    """Say whether libpq connects to a standby for these target_session_attrs."""
    with bed.connect(5432, host=MEMBERS, target_session_attrs=attributes) as connection:
        return bool((connection.execute(IN_RECOVERY).fetchone() or [None])[0])


@pytest.mark.long
def test_libpq_finds_the_right_member_and_system_roles_are_rejected(cluster: None) -> None:
    with pytest.raises(psycopg.OperationalError):
        finds_standby("any")
    networks = f"postgresql_access_rules={json.dumps([{}, {'networks': [HERE]}])}"
    bed.deploy("--data", networks, "--data", "phases=firewall,patroni")
    try:
        for attributes in ("read-write", "primary"):
            assert not finds_standby(attributes)
        for attributes in ("standby", "prefer-standby"):
            assert finds_standby(attributes)
        for user, secret in (("postgres", "superuser"), ("replicator", "replication")):
            with pytest.raises(psycopg.OperationalError, match="pg_hba"):
                bed.connect(5432, host=MEMBERS, user=user, password=bed.secrets()[secret])
        old = bed.primary()
        bed.on(old, "systemctl stop patroni")
        try:
            bed.wait_until("another primary", _writes_elsewhere(old), deadlines.FAILOVER)
        finally:
            bed.on(old, "systemctl start patroni")
    finally:
        bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
        bed.deploy("--data", "phases=firewall,patroni")
    with pytest.raises(psycopg.OperationalError):
        finds_standby("any")


def _writes_elsewhere(old: str):
    def writes() -> bool:
        try:
            with bed.connect(5432, host=MEMBERS, target_session_attrs="read-write") as connection:
                connection.execute("SELECT pg_logical_emit_message(true, 'test', 'write')")
                return str(connection.info.host) != bed.HOSTS[old].address
        except psycopg.OperationalError:
            return False

    return writes
