"""ssh is the judge: with the same files, a script logs in exactly if ssh does."""

import gzip
import hmac
import os
import re
import subprocess
import sys
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import uuid4

import pytest

from tests.support import sshd
from tests.support.home import Home
from tests.support.ssh_cases import (
    AS_BASTION,
    CONFIGURATIONS,
    DENIED_ADDRESS,
    KNOWN_HOSTS,
    LEFT_OUT,
    Case,
)

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not sshd.PROGRAM.exists(), reason="there is no sshd"),
]
NO_LOGIN = 255
FIRST_COMMAND = "cat /etc/os-release"
USUAL = "\nHost *\nHostName 127.0.0.1\nPort {port}\n"
SINCE_OPENSSH_9_4 = ("Tag", "RefuseConnection")


def manual(page: str) -> str:
    """Return the source of a manual page, or "" on a system without manuals."""
    path = Path(f"/usr/share/man/man{page[-1]}/{page}.gz")
    return gzip.decompress(path.read_bytes()).decode() if path.exists() else ""


def test_each_keyword_has_a_case_or_a_reason() -> None:
    defaults = subprocess.check_output(["ssh", "-TG", "-F", os.devnull, "db"], text=True)
    keywords = re.findall(r"^\w+", defaults, re.MULTILINE)
    keywords += re.findall(r"^\.It Cm ([A-Z]\w+)$", manual("ssh_config.5"), re.MULTILINE)
    tried = re.findall(r"^\w+", "\n".join(case.config for case in CONFIGURATIONS), re.MULTILINE)
    known = {word.lower() for word in (*tried, *" ".join(LEFT_OUT.values()).split())}
    assert [word for word in keywords if word.lower() not in known] == []


def test_each_marker_and_special_character_of_known_hosts_has_a_case() -> None:
    section = manual("sshd.8").partition(".Sh SSH_KNOWN_HOSTS")[2].partition("\n.Sh ")[0]
    if not section:
        pytest.skip("there is no manual page of sshd")
    forms = re.findall(r"\b[DQ][ql] (?:\\&)?(@\S+|\W)\s", section)
    lines = "\n".join(case.known for case in KNOWN_HOSTS).replace("{hashed}", hashed("db"))
    assert {"@revoked", "|", "?"} <= {*forms}
    assert [form for form in forms if form not in lines] == []


def hashed(name: str) -> str:
    salt = bytes(20)
    digest = hmac.digest(salt, name.encode(), "sha1")
    return f"|1|{b64encode(salt).decode()}|{b64encode(digest).decode()}"


def public(keys: Path, name: str) -> str:
    return " ".join((keys / f"{name}.pub").read_text().split()[:2])


@pytest.fixture(scope="module")
def fields(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, object]]:
    """A host with two keys and a certificate, a bastion, and an agent with the right key."""
    keys = tmp_path_factory.mktemp("keys")
    sshd.create_keys(keys)
    bastion_keys = tmp_path_factory.mktemp("bastion")
    for name in ("host", "authorized", "ca.pub"):
        (bastion_keys / name).symlink_to(keys / name)
    more = (
        f"HostKey {keys}/host-ecdsa\nHostCertificate {keys}/host-cert.pub\n"
        f"DenyUsers *@{DENIED_ADDRESS}"
    )
    with (
        sshd.running(keys, more) as port,
        sshd.running(bastion_keys) as bastion,
        TemporaryDirectory() as short,
        sshd.agent(Path(short, "an agent"), [keys / "right"]),
    ):
        yield {
            "keys": keys,
            "short": short,
            "python": sys.executable,
            "user": sshd.USER,
            "port": port,
            "bastion": bastion,
            "closed": sshd.free_port(),
            "name": f"[127.0.0.1]:{port}",
            "hashed": hashed(f"[127.0.0.1]:{port}"),
            "key": public(keys, "host"),
            "ca": public(keys, "ca"),
            "offered": public(keys, "host"),
            "other": public(keys, "other0"),
        }


def prepare(home: Path, case: Case, fields: dict[str, object]) -> dict[str, str]:
    """Write a user's files, and return the variables."""
    home.mkdir()
    fields = fields | {"home": home, "unique": uuid4().hex}
    has_key = "IdentityFile" in case.config.removesuffix(AS_BASTION)
    config = case.config + USUAL + ("" if has_key else "IdentityFile {keys}/right")
    variables = sshd.use_home(home, config.format(**fields))
    (home / ".ssh/known_hosts").write_text(f"{case.known.format(**fields)}\n")
    (home / "file").write_text(f"{case.file.format(**fields)}\n")
    return variables


def trusted(home: Path) -> list[str]:
    """Return the lines of all files with known hosts. Each hashed name has another salt."""
    paths = [*home.glob(".ssh/known_*"), home / "file"]
    lines = (f"{path.name}: {line}" for path in paths for line in path.read_text().splitlines())
    return sorted(re.sub(r"\|1\|\S+", "hashed", line) for line in lines)


def run_task(home: Path, task: str, names: list[str], variables: dict[str, str], keys: Path):
    """Return on how many hosts a task has run its first command, and its errors."""
    hosts = [(name, {"address": f"10.0.0.{number}"}) for number, name in enumerate(names, 11)]
    (home / "inventory.py").write_text(
        f"postgres = etcd = {hosts[:5]}\nhaproxy = pgbackrest = {hosts[-1:]}\n"
    )
    (keys / "logins").write_text("")
    done = Home(home).pgha(task, **variables)
    assert "Traceback" not in done.stderr
    return (keys / "logins").read_text().count(FIRST_COMMAND), done.stderr


@pytest.mark.parametrize("state", ["right", "changed"])
@pytest.mark.parametrize(
    "case", [*CONFIGURATIONS, *KNOWN_HOSTS], ids=lambda case: f"{case.config[:50]}|{case.known}"
)
def test_a_script_logs_in_exactly_if_ssh_does(case: Case, state, fields, tmp_path):
    if state == "changed":
        fields = fields | {
            "key": public(fields["keys"], "other2"),
            "ca": public(fields["keys"], "other3"),
        }
    of_ssh, of_script = tmp_path / "ssh", tmp_path / "script"
    judge = subprocess.run(
        ["ssh", "-o", "SessionType=default", "db"],
        env=os.environ | prepare(of_ssh, case, fields),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        start_new_session=True,
    )
    if "Bad configuration option" in judge.stderr and case.config.startswith(SINCE_OPENSSH_9_4):
        pytest.skip("this ssh is too old")
    has_logged_in = judge.returncode != NO_LOGIN
    if state == "right" and case.works is not None:
        assert has_logged_in == case.works, judge.stderr

    variables = prepare(of_script, case, fields)
    logins, errors = run_task(of_script, "status", ["db"], variables, fields["keys"])
    assert bool(logins) == has_logged_in, f"ssh: {judge.stderr}\npgha: {errors}"
    assert trusted(of_script) == trusted(of_ssh)


def test_six_hosts_log_in_at_once_while_one_is_slow(fields, tmp_path):
    names = [f"db{number}" for number in range(1, 7)]
    config = "HashKnownHosts no\nStrictHostKeyChecking accept-new\n"
    config += "".join(f"Host {name}\nHostKeyAlias {name}\n" for name in names)
    config += "Host db3\nProxyCommand sh -c 'sleep 1; exec ssh -W %h:%p bastion'\n"
    config += 'Host db?\nIdentityFile none\nIdentityAgent "{short}/an agent"' + AS_BASTION
    home = tmp_path / "home"
    variables = prepare(home, Case(config, known=""), fields)
    logins, errors = run_task(home, "check", names, variables, fields["keys"])
    assert logins >= len(names), errors
    assert "could not connect" not in errors
    known = (home / ".ssh/known_hosts").read_text().split("\n")
    assert sorted(filter(None, known)) == [f"{name} {fields['key']}" for name in names]
