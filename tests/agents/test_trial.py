"""The trial of a start has the same verdict as a real start of PostgreSQL."""

import subprocess
import sys

import pytest

from pgha.agents.findings.memory import HostMemory, shortage
from pgha.agents.findings.trial import OPEN_FILES, UNDECIDED
from tests.support.clusters import ROOT
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]
AUTO, BASE, HBA = "postgresql.auto.conf", "base.conf", "pg_hba.conf"
# The modules are imported as root, since postgres may be unable to read them.
TRIAL = """
import os, pwd, sys
from pgha.agents.findings import model, trial
user = pwd.getpwnam("postgres"); os.setgid(user.pw_gid); os.setuid(user.pw_uid)
print(trial.error(model.Settings(sys.argv[1], "", 0, "", 0, {}, {}, {})))
"""
# The file, a new line in it, and a part of the reason; "" if PostgreSQL starts.
EDITS = [
    (AUTO, "", ""),
    (AUTO, "work_mem = much", 'invalid value for parameter "work_mem"'),
    (BASE, "wrok_mem = 1MB", 'unrecognized configuration parameter "wrok_mem" in file "{}/base'),
    (BASE, "work_mem = '1", 'syntax error in file "{}/base.conf" line 2'),
    (BASE, "include 'gone.conf'", "gone.conf"),
    (BASE, "timezone = 'Mars/Olympus'", "Mars/Olympus"),
    (BASE, "lc_messages = 'xx_XX'", "xx_XX"),
    (BASE, "lc_time = 'xx_XX'", "xx_XX"),
    (AUTO, """shared_preload_libraries = '"$libdir/gone", auto_explain'""", "$libdir/gone"),
    (AUTO, "shared_preload_libraries = 'pg_stat_statements, pg_prewarm'", ""),
    (AUTO, "session_preload_libraries = 'auto_explain'", ""),
    (AUTO, "ssl = on", "server.crt"),
    (AUTO, "shared_buffers = 7TB", "MiB of shared memory"),
    (AUTO, "huge_pages = on\nshared_buffers = 7TB", "huge pages"),
    (AUTO, "superuser_reserved_connections = 500", "must be less than"),
    (AUTO, "min_wal_size = 2MB", "must be at least twice"),
    (AUTO, "unix_socket_group = 'gone'", "could not create any Unix-domain sockets"),
    (AUTO, "logging_collector = on", ""),
    (AUTO, "logging_collector = on\nlog_directory = '/gone/log'", "/gone/log"),
    (AUTO, "log_destination = syslog\nlog_min_messages = panic", ""),
    (AUTO, "dynamic_shared_memory_type = mmap", ""),
    (AUTO, "wal_level = minimal", ""),  # the command line wins
    (BASE, "data_directory = '{}'", ""),
    (HBA, "host all all nowhere/99 trust", "nowhere/99"),
]


@pytest.fixture(scope="module")
def server():
    with running_server() as server:
        (server.data / BASE).write_text("\n")
        lines = (
            f"include '{BASE}'\nwal_level = 'replica'\nunix_socket_directories = '{server.home}'"
        )
        (server.data / "postgresql.conf").write_text(f"{lines}\n")
        assert really_starts(server)
        yield server


def trial(server, program: str = TRIAL) -> str:
    command = [sys.executable, "-c", program, server.data]
    return subprocess.check_output(command, cwd=ROOT, text=True).strip()


def really_starts(server):
    if (server.data / "postmaster.pid").exists():
        server.run("pg_ctl", "stop", "-D", server.data)
    try:
        server.start("--wal_level=replica")
        return server.sql("SELECT 1") == "1"
    except AssertionError:
        return False


@pytest.mark.parametrize(("name", "line", "reason"), EDITS, ids=[line for _, line, _ in EDITS])
def test_the_trial_agrees_with_a_restart(server, name, line, reason):
    file, log = server.data / name, server.home / "log"
    before, logged = file.read_text(), log.read_text()
    file.write_text(f"{before}{line.format(server.data)}\n")
    try:
        found = trial(server)
        assert log.read_text() == logged
        assert server.sql("SELECT 1") == "1"
        if line != "shared_buffers = 7TB":  # some kernels would try to provide them
            assert really_starts(server) == (not reason)
    finally:
        file.write_text(before)
        assert really_starts(server)
    assert reason.format(server.data) in found if reason else found == ""


def test_a_data_directory_that_others_can_read_is_refused(server):
    server.data.chmod(0o755)
    try:
        assert f'data directory "{server.data}" has invalid permissions' in trial(server)
    finally:
        server.data.chmod(0o700)


def test_the_service_repeats_a_passed_trial_only_after_a_change(server):
    program = f"""{TRIAL}
settings = model.Settings(sys.argv[1], "", 0, "", 0, {{}}, {{}}, {{}})
trial._last_passes.clear()
trial.VALID_SECONDS, runs, run = 10**12, [], trial.Trial.run
trial.Trial.run = lambda self: runs.append(self) or run(self)
for line in ("", "", "work_mem = much\\n", ""):
    with open(sys.argv[1] + "/{AUTO}", "a") as file:
        file.write(line)
    print(bool(trial.error(settings)), len(runs))
"""
    before = (server.data / AUTO).read_text()
    try:
        output = subprocess.check_output([sys.executable, "-c", program, server.data], cwd=ROOT)
    finally:
        (server.data / AUTO).write_text(before)
    assert output.decode().split() == ["False", "1", "False", "1", "True", "2", "True", "3"]


def test_huge_pages_of_another_size_are_not_compared_with_the_default_ones():
    host = HostMemory(total_mib=8192, commit_limit_mib=None, huge_pages=0)
    assert shortage("node1", host, 1100, 2, "on") is None
    assert shortage("node1", host, 1100, 550, "on")
    assert shortage("node1", host, 99999, 98, "on")


def test_the_trial_may_open_as_many_files_as_patroni(server):
    unit = (ROOT / "templates/patroni/service.conf.j2").read_text()
    assert f"LimitNOFILE={OPEN_FILES}\n" in unit
    limited = "import resource; resource.setrlimit(resource.RLIMIT_NOFILE, (32, 4096))"
    assert trial(server, limited + TRIAL) == ""


def test_trials_in_several_threads_do_not_meet(server):
    program = f"""{TRIAL}
settings = model.Settings(sys.argv[1], "", 0, "", 0, {{}}, {{}}, {{}})
ports, run = set(), trial.Trial._postgres
trial.Trial._postgres = lambda *words, **more: ports.add(more.get("port")) or run(*words, **more)
trial._last_passes.clear()
thread = trial.threading.Thread(target=trial.error, args=[settings])
trial.error(settings); trial._last_passes.clear(); thread.start(); thread.join()
print(len(ports - {{None}}))
"""
    assert trial(server, program) == "2"


def test_a_trial_without_a_temporary_directory_has_no_result(server):
    program = f"import tempfile; tempfile.tempdir = '/gone'{TRIAL}"
    assert trial(server, program).startswith(UNDECIDED)
