"""pgBackRest's SSH keys give no shell, and a database host cannot delete its own backups."""

import shlex

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.backups import PGBACKREST, archive_wal, info
from tests.testbed.hosts import known_hosts

pytestmark = pytest.mark.backup

TRUST = "/var/lib/postgresql/.ssh"
# Harmless if one were accepted by mistake. The last two look like pgBackRest's own commands.
FORBIDDEN = (
    "id",
    "",
    "sh -c id",
    "cat /etc/pgbackrest.conf",
    "pgbackrest --version; id",
    "pgbackrest version `id`",
    "pgbackrest --stanza=pgha --dry-run expire",
    "pgbackrest --stanza=pgha stanza-delete",
    "pgbackrest --process=0 --remote-type=repo --stanza=pgha stanza-delete:remote",
    "pgbackrest --process=0 --remote-type=repo --stanza=pgha expire:remote",
)


def ssh(source: str, target: str, command: str) -> tuple[str, int]:
    """Run a command over SSH as postgres; return its output and exit status."""
    login = f"ssh -o BatchMode=yes postgres@{bed.HOSTS[target].address}"
    shell = f"runuser -u postgres -- timeout 10 {login} {shlex.quote(command)} </dev/null 2>&1"
    output, _, status = bed.on(source, f"{shell}; status=$?; echo; echo $status").rpartition("\n")
    return output, int(status)


@pytest.mark.parametrize(("source", "target"), [("node1", "pgbackrest"), ("pgbackrest", "node1")])
def test_backup_keys_run_only_pgbackrest(cluster: None, source: str, target: str) -> None:
    for command in FORBIDDEN:
        output, status = ssh(source, target, command)
        assert status != 0, f"{command}: {output}"
        assert not any(text in output for text in ("uid=", "repo1-", "stop file")), command
    bed.on("pgbackrest", f"{PGBACKREST} check")


def test_every_authorized_key_is_restricted_to_one_command(cluster: None) -> None:
    for host in (*bed.NODES, "pgbackrest"):
        keys = bed.on(host, f"cat {TRUST}/authorized_keys").splitlines()
        assert keys
        assert all(key.startswith('restrict,command="') for key in keys), host


@pytest.mark.parametrize(
    "command",
    ["--dry-run expire", "stanza-delete", "repo-rm archive/no-such-stanza", "--type=incr backup"],
)
def test_a_database_host_cannot_change_the_repository(cluster: None, command: str) -> None:
    before = [backup["label"] for backup in info()["backup"]]
    output = bed.on("node1", f"{PGBACKREST} {command} 2>&1 && echo done", check=False)
    assert not output.endswith("done"), output
    # stanza-delete needs a stop file first. It is rejected before pgBackRest looks for that.
    assert "stop file" not in output
    assert [backup["label"] for backup in info()["backup"]] == before


def test_pgbackrest_rejects_a_changed_host_key(cluster: None) -> None:
    node = next(node for node in bed.NODES if node != bed.primary())
    show_info = "runuser -u postgres -- timeout 30 pgbackrest --stanza=pgha info 2>&1"
    address = bed.HOSTS["pgbackrest"].address
    assert "status: ok" in bed.on(node, show_info)
    bed.on(node, f"cp -a {TRUST}/known_hosts /root/ && {pin_wrong_keys(address)}")
    try:
        output = bed.on(node, show_info, check=False)
    finally:
        bed.on(node, f"cat /root/known_hosts >{TRUST}/known_hosts && rm /root/known_hosts")
    assert "Host key verification failed" in output or "status: ok" not in output
    assert "status: ok" in bed.on(node, show_info)


def pin_wrong_keys(address: str) -> str:
    """Return a command that pins the host's own SSH host keys for another host's address."""
    own = f"sed 's/^/{address} /' /etc/ssh/ssh_host_*_key.pub"
    return f"{own} >{TRUST}/known_hosts"


def test_a_deploy_stops_at_a_changed_host_key(cluster: None) -> None:
    file = known_hosts(bed.NAME)
    before = file.read_text()
    node1, node2 = (bed.HOSTS[name].address for name in ("node1", "node2"))
    others = [line for line in before.splitlines() if not line.startswith(f"{node1} ")]
    forged = [line.replace(node2, node1) for line in others if line.startswith(f"{node2} ")]
    file.write_text("\n".join([*others, *forged, ""]))
    try:
        run = bed.pyinfra("deploy.py", "-y")
    finally:
        file.write_text(before)
    assert run.code != 0
    assert "host key" in run.stderr.lower()
    assert "Starting operation" not in run.stderr


def test_the_repository_is_encrypted(cluster: None) -> None:
    archive_wal()
    # A file that OpenSSL encrypted with a passphrase begins with "Salted__". Bundles and block
    # incremental files consist of parts that are encrypted one by one. Unencrypted parts would show
    # the magic number of zstd.
    files = "find /data/pgbackrest -path '*/pgha/*' -type f ! -name '*.lock'"
    header_of_each = f"{files} ! -path '*/bundle/*' ! -name '*.pgbi' -print0 | xargs -0 -n 1"
    is_salted = 'sh -c \'test "$(head -c 8 "$0")" = Salted__ || echo "$0"\''
    assert int(bed.on("pgbackrest", f"{files} | wc -l")) > 5
    assert bed.on("pgbackrest", f"{header_of_each} {is_salted}") == ""
    zstd_file = "/root/a-zstd-frame"
    bed.on("pgbackrest", f"printf 'x\\050\\265\\057\\375x' >{zstd_file}")
    search = r"LC_ALL=C grep -rlP '\x28\xb5\x2f\xfd' /data/pgbackrest"
    assert bed.on("pgbackrest", f"{search} {zstd_file}; rm {zstd_file}") == zstd_file
