"""day2/rotate_passwords.py and day2/show_secrets.py on five @fake hosts.

A rotation may be interrupted anywhere: no host is ever locked out, and the next run completes it.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest

from pgha.model.secrets import NAMES, PASSWORDS
from pgha.model.secrets.store import read_file
from pgha.model.secrets.store import text as secrets_text
from tests.support.clusters import APP_PASSWORD, SECRET_VALUES, SECRETS
from tests.support.scripts import EVERYTHING_SHOWN, FAKE, Run, pyinfra, refused, values_in

pytestmark = pytest.mark.slow


@pytest.fixture
def secrets_file(tmp_path: Path) -> Path:
    """A secrets file that a run may change."""
    file = tmp_path / "secrets.yml"
    file.write_text(secrets_text(SECRETS))
    file.chmod(0o600)
    return file


def rotate(*arguments: str, secrets: Path, situation: str = "") -> Run:
    return pyinfra(
        FAKE, "day2/rotate_passwords.py", "-y", "--data", f"secrets_file={secrets}", *arguments,
        situation=situation,
    )  # fmt: skip


def test_changes_every_password_and_prints_none(secrets_file: Path) -> None:
    run = rotate(*EVERYTHING_SHOWN, secrets=secrets_file)
    assert run.code == 0, run.stderr
    new = read_file(secrets_file)
    assert {n for n in NAMES if vars(new)[n] != vars(SECRETS)[n]} == set(PASSWORDS)
    shown = {*values_in(secrets_file), *SECRET_VALUES.values()}
    assert [value for value in shown - {SECRETS.ca_certificate} if value in run.output] == []
    assert "Warning: Applications that log in as app need" in run.output
    assert "if this run is interrupted" in run.output


def test_changes_the_password_of_a_deleted_role(secrets_file: Path) -> None:
    roles, databases = 'postgresql_roles={"shop": {}}', 'postgresql_databases={"shop": {}}'
    run = rotate("--data", roles, "--data", databases, secrets=secrets_file)
    assert run.code == 0, run.stderr
    assert read_file(secrets_file).role("app") != APP_PASSWORD
    assert "log in as app" not in run.output


def test_changes_only_the_selected_passwords(secrets_file: Path) -> None:
    assert rotate("--data", "secrets=app", secrets=secrets_file).code == 0
    new = read_file(secrets_file)
    assert [n for n in NAMES if vars(new)[n] != vars(SECRETS)[n]] == []
    assert new.role("app") != APP_PASSWORD


def test_refuses_secrets_that_cannot_be_rotated(secrets_file: Path) -> None:
    run = rotate("--data", "secrets=backup_cipher", secrets=secrets_file)
    assert "rotate_passphrase.py rotates it" in refused(run)
    assert read_file(secrets_file) == SECRETS


@pytest.mark.parametrize("limit", ["@fake/haproxy", "@fake/pgbackrest"])
def test_refuses_a_run_without_database_hosts(limit: str, secrets_file: Path) -> None:
    text = refused(rotate("--limit", limit, secrets=secrets_file))
    assert "cannot rotate passwords: no primary is running on the hosts of this run" in text
    assert read_file(secrets_file) == SECRETS


def test_refuses_while_a_member_is_down(secrets_file: Path) -> None:
    text = refused(rotate(secrets=secrets_file, situation="replica_down"))
    assert "cannot rotate passwords: @fake/node3 is neither primary nor streaming" in text
    assert "Exclude a lost host with --exclude" in text
    assert read_file(secrets_file) == SECRETS
    without_it = rotate("--exclude", "@fake/node3", secrets=secrets_file, situation="replica_down")
    assert without_it.code == 0, without_it.stderr


def test_refuses_to_deploy_new_passwords_to_some_services_only(secrets_file: Path) -> None:
    text = refused(rotate("--data", "phases=etcd", secrets=secrets_file))
    assert "cannot rotate secrets in a run with phases=" in text
    assert read_file(secrets_file) == SECRETS


def test_refuses_without_a_secrets_file(tmp_path: Path) -> None:
    assert "there is no " in refused(rotate(secrets=tmp_path / "none.yml"))
    assert list(tmp_path.iterdir()) == []


def test_a_dry_run_writes_nothing(secrets_file: Path) -> None:
    run = pyinfra(FAKE, "day2/rotate_passwords.py", "--dry",
                  "--data", f"secrets_file={secrets_file}")  # fmt: skip
    assert run.code == 0, run.stderr
    assert read_file(secrets_file) == SECRETS


def test_deploys_what_the_secrets_command_prints(
    secrets_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PGHA_SECRETS_COMMAND", f"cat {secrets_file}")
    run = rotate("--json", secrets=secrets_file)
    assert run.code == 0, run.stderr
    assert "Configure Patroni" in run.names
    assert "Write new secrets to the secrets file" not in run.names
    assert read_file(secrets_file) == SECRETS
    assert "cannot rotate single passwords: they come from secrets_command" in refused(
        rotate("--data", "secrets=app", secrets=secrets_file)
    )


def test_refuses_until_the_secrets_command_prints_another_password(
    secrets_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PGHA_SECRETS_COMMAND", f"cat {secrets_file}")
    run = rotate(secrets=secrets_file, situation="deployed_passwords")
    assert "the output of cat has those that the hosts already use" in refused(run)
    # The records are the same after a killed run, and the generation need not change.
    secrets_file.write_text(secrets_text(replace(SECRETS, roles={"app": "anotherAppPass11"})))
    run = rotate(secrets=secrets_file, situation="deployed_passwords")
    assert run.code == 0, run.stderr


HOSTS = ("node1", "node2", "node3")


@dataclass
class World:
    """Which generation of passwords is in use where.

    + file: in the secrets file
    + etcd_users: accepted by etcd; a new password is a new user
    + etcdctl, patroni: used by each host to log in to etcd
    + roles, app: accepted by PostgreSQL
    """

    file: int = 1
    etcd_users: set[int] = field(default_factory=lambda: {1})
    etcdctl: dict[str, int] = field(default_factory=lambda: dict.fromkeys(HOSTS, 1))
    patroni: dict[str, int] = field(default_factory=lambda: dict.fromkeys(HOSTS, 1))
    roles: int = 1
    app: int = 1

    def check_access(self) -> None:
        """Fail if etcd rejects a host, or if PostgreSQL has yet to get a password in use."""
        assert {*self.etcdctl.values(), *self.patroni.values()} <= self.etcd_users
        assert max(self.patroni.values()) <= self.roles <= self.file

    def check_complete(self) -> None:
        """Fail unless the new passwords are in use everywhere, and etcd rejects the old ones."""
        in_use = {self.roles, self.app, *self.etcdctl.values(), *self.patroni.values()}
        assert in_use == self.etcd_users == {self.file}


def write_file(world: World) -> None:
    world.file += 1


def create_etcd_users(host: str) -> Callable[[World], None]:
    def change(world: World) -> None:
        if world.etcdctl[host] != world.file:
            assert world.etcdctl[host] in world.etcd_users, "creating users needs a login"
            world.etcd_users.add(world.file)

    return change


def write_etcdctl(host: str) -> Callable[[World], None]:
    return lambda world: world.etcdctl.update({host: world.file})


def reload_patroni(host: str) -> Callable[[World], None]:
    return lambda world: world.patroni.update({host: world.file})


def set_roles(world: World) -> None:
    world.roles = world.file


def set_app(world: World) -> None:
    world.app = world.file


def delete_old_users(world: World) -> None:
    world.etcd_users = {world.file}


# What each operation changes, in steps between which a run may be interrupted.
EFFECTS: dict[str, Sequence[Callable[[World], None]]] = {
    "Write new secrets to the secrets file": [write_file],
    "Update etcd credentials": [
        step for host in HOSTS for step in (create_etcd_users(host), write_etcdctl(host))
    ],
    "Set PostgreSQL system passwords": [set_roles],
    "Configure Patroni": [reload_patroni(host) for host in HOSTS],
    "Update roles, databases and privileges": [set_app],
    "Delete old etcd users": [delete_old_users],
}


def steps(run: Run) -> list[Callable[[World], None]]:
    """Return what a run changes, in the order of its operations."""
    assert run.code == 0, run.stderr
    return [step for name in run.names for step in EFFECTS.get(name, [])]


def test_an_interrupted_rotation_locks_no_host_out(secrets_file: Path) -> None:
    rotation = steps(rotate("--json", secrets=secrets_file))
    data = ("--data", f"secrets_file={secrets_file}")
    deploy = steps(pyinfra(FAKE, "deploy.py", "-y", "--json", *data))
    assert len(rotation) == 19
    for second_run in (rotation, deploy):
        for first in range(len(rotation) + 1):
            for second in range(len(second_run) + 1):  # the second run may be interrupted as well
                world = World()
                for step in (*rotation[:first], *second_run[:second], *deploy):
                    step(world)
                    world.check_access()
                world.check_complete()


def test_prints_only_secrets_to_stdout(secrets_file: Path) -> None:
    show = ("@local", "day2/show_secrets.py", "-y", "--data", f"secrets_file={secrets_file}")
    run = pyinfra(*show)
    assert (run.code, run.stdout) == (0, secrets_text(SECRETS))
    assert "printing secrets from" in run.stderr
    assert not [value for value in values_in(secrets_file) if value in run.stderr]
    assert pyinfra(*show, "--data", "secret=app").stdout == f"{APP_PASSWORD}\n"
    assert "there is no secret 'apps'" in refused(pyinfra(*show, "--data", "secret=apps"))


def test_prints_secrets_once_for_all_hosts(secrets_file: Path) -> None:
    run = pyinfra(FAKE, "day2/show_secrets.py", "-y", "--data", f"secrets_file={secrets_file}",
                  "--data", "secret=rewind")  # fmt: skip
    assert run.stdout == f"{SECRETS.rewind}\n"


def test_warns_of_the_password_of_a_deleted_role(secrets_file: Path) -> None:
    show = (FAKE, "day2/show_secrets.py", "-y", "--data", f"secrets_file={secrets_file}")
    assert "not in postgresql_roles" not in pyinfra(*show, "--data", "secret=app").stderr
    run = pyinfra(*show, "--data", "secret=app", "--data", 'postgresql_roles={"shop": {}}')
    assert "app is not in postgresql_roles" in run.stderr
    assert run.stdout == f"{APP_PASSWORD}\n"


def test_a_dropped_role_has_no_password(secrets_file: Path) -> None:
    roles = 'postgresql_roles={"app": {"state": "absent"}, "shop": {}}'
    run = pyinfra(FAKE, "day2/show_secrets.py", "-y", "--data", f"secrets_file={secrets_file}",
                  "--data", "secret=app", "--data", roles)  # fmt: skip
    assert "the role app is absent in postgresql_roles" in refused(run)
    assert APP_PASSWORD not in run.output


def test_refuses_to_print_missing_secrets(tmp_path: Path) -> None:
    run = pyinfra("@local", "day2/show_secrets.py", "-y", "--data", f"secrets_file={tmp_path}/no")
    assert re.search("there is no .*/no: ", refused(run))
    assert list(tmp_path.iterdir()) == []
