"""Changes that would break the cluster are refused, and the others are announced."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from tests.e2e.support import testbed as bed
from tests.e2e.support.settings import PATRONICTL, parameters, values
from tests.testbed.hosts import secrets_file


def refused(*arguments: str, script: str = "deploy.py") -> str:
    """Return the error of a run that has to be refused before it changes anything."""
    run = bed.pyinfra(script, "-y", *arguments)
    assert run.code == 1, run.stderr[-4000:]
    assert "Starting operation" not in run.stderr
    assert "Traceback" not in run.stderr
    assert "HINT: " in run.stderr
    return run.stderr


# --- what a running cluster keeps -------------------------------------------------------------


@pytest.mark.parametrize("limit", [(), ("--limit", "haproxy")], ids=["all_hosts", "haproxy_only"])
def test_a_new_port_of_postgresql_is_refused(limit: tuple[str, ...], cluster: None) -> None:
    text = refused("--data", "postgresql_port=5433", *limit)
    assert "postgresql_port is 5433, but the running cluster uses 5432" in text


@pytest.mark.long
def test_without_a_record_the_files_on_the_hosts_decide(cluster: None) -> None:
    for host in bed.HOSTS:
        bed.on(host, "rm /etc/pgha/applied.json")
    text = refused("--data", "postgresql_data_dir=/data/big/pgdata")
    assert (
        "postgresql_data_dir is /data/big/pgdata, but the running cluster uses /data/pgdata" in text
    )
    assert set(bed.deploy().changes) == {"Record the applied settings"}


def test_older_secrets_are_refused(cluster: None, tmp_path: Path) -> None:
    file = secrets_file(bed.NAME)
    old = tmp_path / "secrets.yml"
    old.write_text(file.read_text())
    old.chmod(0o600)
    current = yaml.safe_load(file.read_text())
    file.write_text(yaml.safe_dump(current | {"generation": current["generation"] + 1}))
    bed.deploy()
    for script in ("deploy.py", "day2/rotate_passwords.py"):
        assert "these secrets are older" in refused("--data", f"secrets_file={old}", script=script)


# --- what belongs to others -------------------------------------------------------------------


@contextmanager
def listening(host: str, port: int) -> Iterator[None]:
    """Run a service of another project that listens on a port."""
    bed.on(host, f"systemd-run --unit=shop --quiet python3 -m http.server {port}")
    bed.wait_until("the service", lambda: f":{port} " in bed.on(host, "ss -Hlnt"), 30)
    try:
        yield
    finally:
        bed.on(host, "systemctl stop shop")


def test_a_port_that_another_service_uses_is_refused(cluster: None) -> None:
    with listening("haproxy", 5010):
        text = refused("--data", "haproxy_rw_port=5010")
    assert "shop.service on haproxy already listens on port 5010" in text


def test_a_configuration_of_others_is_not_replaced(cluster: None) -> None:
    path = "/etc/haproxy/haproxy.cfg"
    bed.on("haproxy", f"cp -p {path} /root/ && echo '# frontend of the shop' >{path}")
    try:
        assert f"{path} on haproxy was not written by this project" in refused()
        assert "frontend of the shop" in bed.on("haproxy", f"cat {path}")
    finally:
        bed.on("haproxy", f"mv /root/haproxy.cfg {path}")


# --- one change at a time ---------------------------------------------------------------------


def test_a_second_run_is_refused_until_the_first_has_ended(cluster: None) -> None:
    first = subprocess.Popen(
        bed.command("deploy.py"), cwd=bed.ROOT, stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
    )  # fmt: skip
    try:  # without -y, it waits for Enter
        holder = f"(process {first.pid})"
        lock = "cat /run/pgha.lock"  # missing until the first run after a host has started
        bed.wait_until("the lock", lambda: holder in bed.on("node1", lock, check=False), 60)
        for arguments in ((), ("--limit", "haproxy")):
            assert "another run is changing this cluster: deploy.py, started by" in refused(
                *arguments
            )
        assert bed.pyinfra("deploy.py", "--dry").code == 0
    finally:
        first.kill()
        first.wait()
    bed.deploy()


# --- plan and drift ---------------------------------------------------------------------------


@pytest.mark.long
def test_the_plan_names_the_cost_and_restarts_can_wait(cluster: None) -> None:
    changed = ("--data", parameters(max_connections=110))
    plan = bed.pyinfra("deploy.py", "--dry", *changed).stdout
    assert (
        "restarts PostgreSQL on node1, node2 and node3, one at a time, with one switchover" in plan
    )
    assert "postgresql_parameters.max_connections: 100 -> 110" in plan
    before = bed.primary()
    run = bed.deploy(*changed, "--data", "restarts=later")
    assert "postponed: the restart of PostgreSQL on node1, node2, node3" in run.stderr
    assert values("max_connections") == {"100"}
    assert bed.primary() == before
    bed.deploy()


def drift() -> tuple[int, dict[str, list[str]]]:
    run = bed.pyinfra("day2/drift.py", "-y", "--data", "verify_format=json")
    document = run.stdout[run.stdout.index("{") :]
    return run.code, json.loads(document)["drift"]


@pytest.mark.long
def test_drift_shows_every_kind_of_manual_change(cluster: None) -> None:
    assert drift() == (0, {})
    bed.on("haproxy", "echo '# edited' >>/etc/haproxy/haproxy.cfg")
    bed.on("node1", f"{PATRONICTL} edit-config --force -s ttl=30 pgha")
    bed.sql(bed.primary(), "ALTER SYSTEM SET work_mem = '5MB'")
    try:
        status, differences = drift()
        assert status == 3
        assert differences["haproxy"] == ["Configure HAProxy"]
        assert "Update Patroni's dynamic configuration" in differences["node1"]
        assert "ALTER SYSTEM has set work_mem" in differences[bed.primary()]
    finally:
        bed.sql(bed.primary(), "ALTER SYSTEM RESET work_mem")
    bed.deploy()
    assert drift() == (0, {})


def test_files_with_a_time_in_the_future_cause_no_change(cluster: None) -> None:
    bed.deploy()
    platform = bed.platform()
    bed.on("node1", f"touch -d '+1 hour' {platform.patroni_config} {platform.etcd_environment}")
    assert bed.deploy().changes == []
