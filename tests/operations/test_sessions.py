"""How `pgha` finds a host, and runs a program there."""

import shlex
import signal
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import gevent.subprocess
import pytest

from pgha.model.errors import ClusterError
from pgha.operations import sessions
from pgha.operations.util import connection
from tests.support.clusters import ROOT, cluster_with

MEMBERS = cluster_with().postgres_members


def answer(monkeypatch: pytest.MonkeyPatch, **scripts: str) -> None:
    monkeypatch.setattr(sessions, "_ssh", lambda name, _, **__: ["sh", "-c", scripts[name]])
    monkeypatch.setattr(sessions, "_without_sudo", set())


def test_the_first_host_that_passes_is_taken_while_another_one_hangs(monkeypatch) -> None:
    answer(monkeypatch, node1="exit 255", node2="echo Authorized use only", node3="exec sleep 1d")
    monkeypatch.setattr(subprocess, "Popen", gevent.subprocess.Popen)  # as in a run
    assert sessions.find(MEMBERS) == "node2"


def test_without_such_a_host_the_error_names_those_that_are_down(monkeypatch) -> None:
    answer(monkeypatch, node1="echo ssh: no route >&2; exit 255", node2="exit 1", node3="exit 1")
    with pytest.raises(ClusterError, match="primary; could not log in to node1: ssh: no route\n"):
        sessions.find(MEMBERS, problem="there is no primary")


def test_the_password_for_sudo_is_in_no_command_line(monkeypatch) -> None:
    monkeypatch.setattr(connection, "given_sudo_password", lambda _: "s3cret")
    monkeypatch.setattr(connection, "sudo_password", lambda _: "s3cret")
    monkeypatch.setattr(
        sessions, "_ssh", lambda _, line: ["sh", "-c", 'printf "%s\n" "$0"; cat', line]
    )
    process = sessions.start("node1", ["psql"], stdout=subprocess.PIPE)
    command, stdin = process.communicate(b"SELECT")[0].split(b"\n", 1)
    assert (b"s3cret" in command, stdin) == (False, b"s3cret\nSELECT")


@pytest.mark.parametrize("popen", [subprocess.Popen, gevent.subprocess.Popen])
def test_ssh_can_fail_before_it_gets_the_password_for_sudo(popen, monkeypatch) -> None:
    def ended(*words, **streams):
        process = popen(*words, **streams)
        process.wait()
        return process

    answer(monkeypatch, node1="echo Connection refused >&2; exit 255")
    monkeypatch.setattr(connection, "given_sudo_password", lambda _: "s3cret")
    monkeypatch.setattr(connection, "sudo_password", lambda _: "s3cret")
    monkeypatch.setattr(subprocess, "Popen", ended)
    assert sessions.output_of("node1", ["true"]) == (255, ["Connection refused"])


def test_the_banner_of_a_login_is_no_part_of_the_output(monkeypatch) -> None:
    monkeypatch.setattr(connection, "given_sudo_password", lambda _: "")
    monkeypatch.setattr(sessions, "_sudo", lambda words, _: shlex.join(words))
    monkeypatch.setattr(sessions, "_ssh", lambda _, line: ["sh", "-c", f"echo Welcome; {line}"])
    program = ["sh", "-c", "echo failed >&2; exit 3"]
    assert sessions.output_of("node1", program) == (3, ["failed"])


def test_a_signal_for_pgha_also_ends_ssh() -> None:
    is_handled = "grep -q '^SigCgt:.*[4-7c-f]...$' /proc/$PPID/status"  # the bit of SIGTERM
    wait = f"for _ in $(seq 3000); do {is_handled} && break; sleep 0.01; done"
    ssh = ["sh", "-c", f"{wait}; echo $$; exec sleep 60"]
    script = (
        "import pyinfra_cli; from pgha.operations import sessions;"
        f" sessions._ssh = lambda *_, **__: {ssh}; sessions.execute('node1', [])"
    )
    with subprocess.Popen([sys.executable, "-c", script], cwd=ROOT, stdout=subprocess.PIPE) as pgha:
        assert pgha.stdout
        child = int(pgha.stdout.readline())
        pgha.terminate()
        assert pgha.wait() == 128 + signal.SIGTERM
    assert not Path(f"/proc/{child}").exists()


def test_at_a_terminal_sudo_gets_a_known_password_and_the_program_gets_the_input(
    monkeypatch, tmp_path: Path
) -> None:
    sudo = f"#!/bin/sh\n[ $1 = -V ] || {{ $SUDO_ASKPASS P; cat; }} >{tmp_path}/got\n"
    (tmp_path / "sudo").write_text(sudo)
    (tmp_path / "sudo").chmod(0o755)
    lines = []

    def ssh(_: str, line: str, has_terminal: bool = False) -> list[str]:
        lines.append(line)
        typed = "echo typed | " if has_terminal else ""
        return ["sh", "-c", f"PATH={tmp_path}:$PATH; {typed}{line}"]

    monkeypatch.setattr(sessions, "_ssh", ssh)
    monkeypatch.setattr(sessions, "_without_sudo", {"node1"})
    monkeypatch.setattr(connection, "given_sudo_password", lambda _: "s3cret")
    monkeypatch.setattr(connection, "sudo_password", lambda _: "s3cret")
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    for stream in ("stdin", "stdout"):
        monkeypatch.setattr(sys, stream, Mock(isatty=lambda: True))
    with pytest.raises(SystemExit, match="0"):
        sessions.execute("node1", ["psql"])
    assert (tmp_path / "got").read_text() == "s3cret\ntyped\n"
    assert "s3cret" not in "".join(lines)
