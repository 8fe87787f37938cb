"""The script of an adoption: an undo restores the old server, wherever the adoption has stopped."""

import pytest

from pgha.facts.as_owner import AS_OWNER
from pgha.model.procedures.adopt import SCRIPT
from tests.support.rendered import text_of
from tests.support.stubs import Host

pytestmark = pytest.mark.slow

ADOPTION = ("begin", "set-aside", "take-over", "replicated", "done")
UNDO = ("undo", "stop", "restore", "start", "clean")
BIN, OLD_UNIT = "/usr/lib/postgresql/18/bin", "postgresql@18-main"
OLD_FILES = (
    "/data/pgdata/postgresql.auto.conf", "/data/pgdata/base/1", "/etc/pgbackrest.conf",
    "/root/.config/patroni/patronictl.yaml", f"/run/active/{OLD_UNIT}", f"/run/enabled/{OLD_UNIT}",
)  # fmt: skip
# The file `fail-at` has the number of the call at which the script is killed.
KILL = '[ "$(wc -l <~/calls)" != "$(cat ~/fail-at)" ] || { kill -KILL "$SCRIPT_ID"; exit 1; }\n'
SYSTEMCTL = """for unit; do :; done
case $* in
    *is-enabled*) [ -e /run/enabled/$unit ] && echo enabled ;;
    *is-active*) [ -e /run/active/$unit ] || { echo inactive; exit 3; } ;;
    *disable*) rm -f /run/enabled/$unit ;;
    *'enable --now'*) touch /run/enabled/$unit /run/active/$unit ;;
    *enable*) touch /run/enabled/$unit ;;
    start*) touch /run/active/$unit ;;
    stop*) rm /run/active/$unit ;;
esac"""


def old_host(folder):
    host = Host(folder)
    script = text_of("debian", "node1", SCRIPT)
    assert AS_OWNER in script
    host.install(SCRIPT, script.replace(AS_OWNER, 'export SCRIPT_ID=$$; as_owner() { "$@"; }; '))
    for name in (*OLD_FILES, "fail-at"):
        host.write(name, "" if name.startswith("/run") else "old")
    for name, body in {
        "systemctl": SYSTEMCTL,
        "runuser": 'shift 3; exec "$@"',
        "sync": "",
        f"{BIN}/pg_ctl": "ls /run/active | grep -q '^p'",
        f"{BIN}/psql": "case $* in *pg_is_in_recovery*) echo f ;; *) echo old passwords ;; esac",
        f"{BIN}/postgres": "cat >~/restored-roles",
    }.items():
        host.stub(name, KILL + body)
    return host


def state(host):
    paths = (path for top in ("data", "etc", "root", "run") for path in host.path(top).rglob("*"))
    return {f"/{p.relative_to(host.root)}": p.read_text() for p in paths if p.is_file()}


def take(host, steps):
    for step in steps:
        result = host.run(SCRIPT, step)
        if result.returncode:
            print(result)  # pytest shows it if the test fails
            return False
    return True


def test_an_adoption_leaves_the_data_to_patroni_and_an_undo_returns_it(tmp_path):
    host = old_host(tmp_path)
    before = state(host)
    assert take(host, [step for step in ADOPTION for _ in range(2)])
    assert state(host) == {
        "/data/pgdata/base/1": "old",
        "/data/pgdata/postgresql.conf": "",
        "/data/pgdata/postgresql.auto.conf": "",
        "/run/active/patroni": "",
        "/run/enabled/patroni": "",
    }
    assert take(host, [step for step in UNDO for _ in range(2)])
    assert state(host) == before
    assert host.path("restored-roles").read_text() == "old passwords\n"


@pytest.mark.parametrize("then", [UNDO, ADOPTION + UNDO], ids=["undone", "completed"])
def test_an_adoption_that_is_killed_at_any_call_can_be_undone(tmp_path, then):
    for number in range(1, 100):
        host = old_host(tmp_path / str(number))
        before = state(host)
        host.write("fail-at", str(number))
        if take(host, ADOPTION):
            break
        assert take(host, then), number
        assert state(host) == before, number
    assert 20 < number < 99


def test_a_host_that_has_changed_its_role_is_left_running(tmp_path):
    host = old_host(tmp_path)
    assert take(host, ADOPTION[:2])
    host.write("/data/pgdata/standby.signal")
    assert "this host was the primary" in host.run(SCRIPT, "take-over").stderr
    assert f"/run/active/{OLD_UNIT}" in state(host)


def test_an_undo_does_not_promote_a_member_that_another_one_has_replaced(tmp_path):
    host = old_host(tmp_path)
    assert take(host, ADOPTION)
    host.write("/data/pgdata/standby.signal")
    assert "this host is a replica" in host.run(SCRIPT, "stop").stderr
    assert "/data/pgdata/standby.signal" in state(host)
