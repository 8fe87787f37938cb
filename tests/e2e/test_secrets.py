"""Other users cannot see secrets in files, processes or logs, and git has none."""

import subprocess
import time

from tests.e2e.support import testbed as bed
from tests.e2e.support.watcher import PLANTED, watching
from tests.testbed.hosts import secrets_file

FILES = {
    "node1": {
        "/etc/patroni/config.yml": "600 postgres",
        "/usr/local/sbin/pgha-etcdctl": "700 root",
        "/etc/pgha/etcd/tls.key": "600 etcd",
        "/etc/pgha/postgres/tls.key": "600 postgres",
    },
    "pgbackrest": {
        "/etc/pgbackrest.conf": "600 postgres",
        "/etc/pgha/pgbackrest-restore-test.conf": "600 postgres",
    },
}


def patterns(**more: str) -> str:
    """Return the secrets as patterns for `grep -f -`, one per line."""
    return "\n".join({**bed.secret_lines(), **more}.values())


def test_files_with_secrets_are_readable_by_one_user(cluster: None) -> None:
    for host, files in FILES.items():
        for path, access in files.items():
            assert bed.on(host, f"stat -c '%a %U' {path}") == access, path
    mode = secrets_file(bed.NAME).stat().st_mode
    assert oct(mode & 0o777) == "0o600"


def test_other_users_find_no_secret_in_files(cluster: None) -> None:
    places = "/data /dev/shm /etc /home /opt /root /run /srv /tmp /usr/local /var"
    search = f"grep -rslF -D skip -f - {places}"
    for host in bed.HOSTS:
        bed.on(host, f"echo {PLANTED} >/var/tmp/planted")
        try:
            found = bed.on(
                host, search, check=False, stdin=patterns(planted=PLANTED), user="nobody"
            )
        finally:
            bed.on(host, "rm /var/tmp/planted")
        assert found.splitlines() == ["/var/tmp/planted"], f"{host}: {found}"  # noqa: S108


DRIFTING = ("/etc/patroni/config.yml", "/usr/local/sbin/pgha-etcdctl", "/etc/pgbackrest.conf")


def edit_files_with_secrets() -> None:
    """Edit these files by hand, so that the next deploy transfers every secret again."""
    for node in bed.NODES:
        bed.on(node, f"for file in {' '.join(DRIFTING)}; do echo '# drift' >>$file; done")
    bed.on("pgbackrest", "echo '# drift' >>/etc/pgbackrest.conf")
    bed.sql(bed.primary(), "ALTER ROLE app PASSWORD 'drift'")


def test_a_deploy_exposes_no_secret(cluster: None) -> None:
    began = int(time.time())
    # During this test, PostgreSQL logs every statement of the superuser, twice.
    bed.sql(bed.primary(), "ALTER ROLE postgres SET log_statement = 'all'")
    bed.sql(bed.primary(), "ALTER ROLE postgres SET log_min_duration_statement = 0")
    try:
        edit_files_with_secrets()
        with watching(bed.secret_lines() | {"planted": PLANTED}) as seen:
            for host in bed.HOSTS:
                plant = f"echo {PLANTED} >/var/tmp/planted; sleep 0.3; rm /var/tmp/planted"
                bed.on(host, f"{plant}; echo {PLANTED} | systemd-cat")
            deploy = bed.pyinfra("deploy.py", "-y", "--diff", "-vvv", "--debug")
            verify = bed.pyinfra("verify.py", "-y", "-vvv", "--debug")
    finally:
        bed.sql(bed.primary(), "ALTER ROLE postgres RESET ALL")
    assert deploy.code == 0, deploy.stderr[-4000:]
    assert verify.code == 0, verify.stderr[-4000:]
    for node in bed.NODES:
        assert bed.on(node, f"grep -l '^# drift' {' '.join(DRIFTING)}", check=False) == ""
    bed.connect(bed.RW).close()
    printed = deploy.stdout + deploy.stderr + verify.stdout + verify.stderr
    assert [name for name, secret in bed.secret_lines().items() if secret in printed] == []
    for host in bed.HOSTS:
        assert seen[host] == {"planted in a command line", "planted in /var/tmp"}, host
        # The journal contains PostgreSQL's log and every command that sudo ran.
        logged = (
            "exec 3<&0; journalctl --sync;"
            " journalctl --no-pager -o cat | grep -F -f /dev/fd/3 | sort -u"
        )
        assert bed.on(host, logged, stdin=patterns(planted=PLANTED)) == PLANTED, host
        in_files = bed.on(host, "grep -rslF -f - /var/log --exclude-dir=journal", check=False,
                          stdin=patterns())  # fmt: skip
        assert in_files == "", host
    # A SCRAM verifier would allow offline guessing, and posing as the server.
    statements = f"journalctl --no-pager -o cat --since=@{began} | grep -F ' ROLE '"
    logged = "".join(bed.on(node, statements, check=False) for node in bed.NODES)
    assert "PASSWORD 'drift'" in logged
    assert "SCRAM-SHA-256$" not in logged
    for node in bed.NODES:
        running = bed.sql(node, "SELECT query FROM pg_stat_activity")
        assert [name for name, secret in bed.secret_lines().items() if secret in running] == []


def test_git_has_no_secret(cluster: None) -> None:
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=bed.ROOT, check=True, capture_output=True, text=True,
    ).stdout  # fmt: skip
    secrets = [secret.encode() for secret in bed.secret_lines().values()]
    paths = [bed.ROOT / name for name in listed.split("\0") if name]
    found = [
        str(path)
        for path in paths
        if path.is_file() and any(secret in path.read_bytes() for secret in secrets)
    ]
    assert len(paths) > 100
    assert found == []
