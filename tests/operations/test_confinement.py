"""`pgha try` keeps a user's tool from production, or refuses to run it."""

import os
import shlex
import socket
import subprocess
import sys
from contextlib import contextmanager

import pytest

from pgha import PROJECT
from pgha.model.diagnosis.migration.report import Report
from pgha.model.errors import ClusterError
from pgha.operations.sessions.copies import tool
from tests.support.clusters import cluster_with

CLUSTER = cluster_with(haproxy_virtual_ip="10.0.0.30", tls_client_names=["db.example.net"])
needs_namespaces = pytest.mark.skipif(
    subprocess.run(["sh", "-c", "unshare -Urnm true"], capture_output=True).returncode != 0,
    reason="this machine allows no user namespaces",
)
LISTEN = """import socket, sys
server = socket.socket(socket.AF_UNIX); server.bind(sys.argv[1]); server.listen()
print(flush=True); sys.stdin.read()"""
CONNECT = """import socket, sys
server = socket.socket(socket.AF_UNIX); sys.exit(server.connect_ex(sys.argv[1]) and 9)"""


@pytest.mark.parametrize(
    ("command", "server"),
    [
        ("migrate -database postgres://app:secret@10.0.0.30:5000/app up", "10.0.0.30"),
        ("flyway -url=jdbc:postgresql://DB.example.net/app migrate", "db.example.net"),
        ("alembic -x url=postgresql+psycopg://app:secret@alias:5000/app", "alias:5000"),
        ("sqitch deploy db:pg://app@node2/app", "node2"),
        ("sh -c 'goose postgres \"host=haproxy password=secret\" up'", "haproxy"),
        ("psql -h node1", "node1"),
        ("psql -h10.0.0.11", "10.0.0.11"),
        ("psql --host node3.example.net", "node3"),
        ("env PGHOST=10.0.0.31 rails db:migrate", "10.0.0.31"),
        ("dotnet ef database update --connection Server=node1;Database=app", "node1"),
        ("tool postgresql://[2001:db8::1]:5000", "[2001:db8::1]:5000"),
    ],
)
def test_a_command_that_names_another_server_is_refused(command, server):
    with pytest.raises(ClusterError) as refusal:
        tool.check(["env", *shlex.split(command)], CLUSTER, is_confined=False)
    assert f"names {server}," in refusal.value.problem
    assert "secret" not in str(refusal.value)


@pytest.mark.parametrize(
    "command",
    [
        "sh -c 'migrate -database \"$DATABASE_URL\" up'",
        "sh -c 'flyway -url=jdbc:postgresql://$PGHOST:$PGPORT/$PGDATABASE migrate'",
        "sh -c 'tool postgres://app:$PGPASSWORD@localhost:${PGPORT}/app'",
        "tool postgresql:///app postgresql+psycopg://",
        "manage.py migrate haproxy 10.0.0.110 node1",
    ],
)
def test_a_command_with_the_variables_is_accepted(command):
    tool.check(["env", *shlex.split(command)], CLUSTER, is_confined=False)


@needs_namespaces
def test_a_machine_without_namespaces_refuses_a_command():
    check = "from tests.operations.test_confinement import *; tool.check(['true'], CLUSTER, True)"
    deny = 'echo 0 >/proc/sys/user/max_user_namespaces; exec setpriv --bounding-set=-all "$@"'
    words = ["unshare", "-Ur", "sh", "-c", deny, "-", sys.executable, "-c", check]
    errors = subprocess.run(words, cwd=PROJECT, capture_output=True, text=True).stderr
    assert "cannot keep the command from production on this machine: unshare: " in errors
    assert "or try a file of SQL. With --unconfined" in errors


def test_another_system_refuses_a_command(monkeypatch):
    monkeypatch.setattr(sys, "platform", "darwin")
    with pytest.raises(ClusterError, match="HINT: Run pgha on Linux"):
        tool.check(["true"], CLUSTER, is_confined=True)


def test_an_unconfined_run_says_that_production_may_have_changed():
    document = Report("app", 0, [], is_confined=False).document(1)
    assert document["verdict"].endswith("so it may have changed production")
    assert [*document["reservations"]] == ["unconfined"]


def confined(*words, **options):
    process, listener = tool._start_isolated([sys.executable, "-c", *words], 0, **options)
    assert listener
    with listener:
        return process.wait()


@contextmanager
def listening(script, folder):
    """Run a server in namespaces of its own, as a container has them."""
    words = ["unshare", "-Urnm", "sh", "-c", script, "-", sys.executable, "-c", LISTEN]
    pipe = subprocess.PIPE
    with subprocess.Popen(words, cwd=folder, stdin=pipe, stdout=pipe) as server:
        assert server.stdout
        assert server.stdout.readline()
        yield


@needs_namespaces
@pytest.mark.parametrize(
    ("script", "place"),
    [
        ('"$@" "$PWD/s"', ""),
        ('mount --bind . /mnt && "$@" /mnt/s', ""),
        ('"$@" s', "DOCKER_HOST"),
        ('"$@" s', "SSH_AUTH_SOCK"),
        ('"$@" s', "XDG_RUNTIME_DIR"),
        ('"$@" s', "the current folder"),
    ],
)
def test_a_socket_of_another_network_namespace_is_hidden(tmp_path_factory, script, place):
    folder = tmp_path_factory.mktemp("s") / "a/b"  # deeper than the search of /tmp
    folder.mkdir(parents=True)
    path = f"{folder}/s"
    values = {"DOCKER_HOST": f"unix://{path}", "SSH_AUTH_SOCK": path, "XDG_RUNTIME_DIR": folder}
    variables = os.environ | ({place: str(values[place])} if place in values else {})
    with listening(script, folder):
        assert subprocess.call([sys.executable, "-c", CONNECT, path]) == 0
        cwd = folder if place == "the current folder" else PROJECT
        assert confined(CONNECT, path, env=variables, cwd=cwd) == 9


@needs_namespaces
def test_a_port_of_this_machine_is_out_of_reach():
    with socket.create_server(("127.0.0.1", 0)) as server:
        connect = f"import socket; socket.create_connection({server.getsockname()})"
        assert subprocess.call([sys.executable, "-c", connect]) == 0
        assert confined(connect) == 1


@needs_namespaces
def test_a_tool_can_use_a_socket_of_its_own(tmp_path):
    own = "import socket as s; a = s.socket(s.AF_UNIX); a.bind('s'); a.listen()"
    assert confined(f"{own}\n{CONNECT}", "s", cwd=tmp_path) == 0
