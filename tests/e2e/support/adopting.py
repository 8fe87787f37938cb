"""A server that is in use before pgha arrives, and the user who adopts it."""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.moving import APT, Client, pgha
from tests.testbed.hosts import known_hosts, ssh_key, subnet

NETWORK = subnet(bed.NAME)
ADDRESS = {name: host.address for name, host in bed.HOSTS.items()}
OTHER_HOSTS = (
    "--haproxy", ADDRESS["haproxy"], "--backup", ADDRESS["pgbackrest"], "--clients", NETWORK,
    "--user", "deploy",
)  # fmt: skip
ADOPT, UNDO = ("adopt", "--confirm", "shop"), ("adopt", "--undo", "--confirm", "shop")
PHASES = (
    "try the packages", "save the old setup", "packages", "certificates", "etcd",
    "restart the primary", "haproxy", "open the primary", "restart the replicas",
)  # fmt: skip
STANDALONE = f"""
{APT} postgresql-$version >/dev/null
cd /etc/postgresql/$version/main
echo "listen_addresses = '*'" >conf.d/own.conf && chmod 644 conf.d/own.conf
echo 'host shop shop {NETWORK} scram-sha-256' >>pg_hba.conf
systemctl restart postgresql@$version-main
"""
DATA = """
CREATE ROLE shop LOGIN PASSWORD 'short';
CREATE DATABASE shop OWNER shop;
ALTER SYSTEM SET random_page_cost = 1.5;
SELECT pg_reload_conf();
\\connect shop
SET ROLE shop;
CREATE TABLE orders (token uuid PRIMARY KEY);
"""
# All that an adoption changes of the old services.
FINGERPRINT = """
cd /; sha256sum /etc/postgresql/*/main/*.conf /var/lib/postgresql/*/main/*.conf /etc/default/etcd \
    /etc/patroni/postgres.yml /etc/systemd/system/patroni.service /data/pgdata/pg_hba.conf
sha256sum /etc/pgbackrest/pgbackrest.conf; patroni --version
systemctl is-active patroni etcd pgha-firewall
"""
PASSWORDS = "SELECT rolname, md5(rolpassword) FROM pg_authid WHERE rolpassword <> '' ORDER BY 1"
STARTS = "journalctl -o cat -u patroni | grep -c 'LOG:  starting PostgreSQL'"


def install(scripts: dict[str, str]) -> None:
    def run(host: str) -> None:
        bed.on(host, 'bash -ec "$(cat)"', stdin=scripts[host], timeout=deadlines.INSTALL)

    with ThreadPoolExecutor() as pool:
        list(pool.map(run, scripts))


def client(host: str, port: int) -> Client:
    conninfo = f"host={ADDRESS[host]} port={port} user=shop password=short dbname=shop"
    return Client(conninfo, "INSERT INTO orders VALUES ('{}')")


def assert_is_a_cluster(folder: Path) -> None:
    assert "checks passed" in pgha("check", folder=folder)
    assert "This deploy changed nothing" in pgha("deploy", folder=folder)


def assert_nothing_is_lost(node: str, *clients: Client) -> None:
    tokens = {*bed.sql(node, "\\connect shop\nTABLE orders").split()}
    for each in clients:
        assert each.acknowledged.keys() - tokens == set()


def make_home(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Make a folder the home directory of a user whose SSH configuration has the testbed's key."""
    config = folder / ".ssh" / "config"
    config.parent.mkdir(exist_ok=True)
    config.write_text(
        f"Host *\nIdentityFile {ssh_key(bed.NAME)}\nUserKnownHostsFile {known_hosts(bed.NAME)}\n"
    )
    ssh = folder / "ssh"  # OpenSSH ignores the variable HOME
    ssh.write_text(f'#!/bin/sh\nexec /usr/bin/ssh -F {config} "$@"\n')
    ssh.chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}:{os.environ['PATH']}")
    monkeypatch.setenv("HOME", str(folder))
    return folder
