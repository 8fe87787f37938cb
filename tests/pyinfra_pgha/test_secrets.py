"""The secrets of a project are never lost, shared or committed by accident."""

import shutil
import subprocess
from dataclasses import replace

import pytest

from pgha.model.secrets import store
from tests.pyinfra_pgha.projects import APP, CALL, HEAD, assert_refused
from tests.support.clusters import OTHER_CA, ROOT, SECRETS
from tests.support.home import Home

pytestmark = pytest.mark.slow
FAILING = "if host.name == '@fake/node1':\n    python.call(lambda: 1 / 0)\n"
OTHER_ID = "0b6c1f0e-3d0a-4c57-9a55-0d3c1e2f4a6b"
EMPTY = {"id": ""}
WITHOUT_ID = {"id": "", "ca": SECRETS.ca_certificate}


def git(folder, *words):
    return subprocess.check_output(["git", "-C", str(folder), *words], text=True)


# --- saved first ------------------------------------------------------------------------------


@pytest.mark.parametrize("data", ["rotate=all", "phases=certificates"])
def test_enter_does_not_continue_without_the_host_that_saves_the_secrets(project, data):
    if data == "phases=certificates":  # this task usually continues after a failure
        project.use_bare_hosts()
        (project.path / "secrets.yml").unlink()
    project.write("deploy.py", HEAD + FAILING + CALL)
    run = project.start("pyinfra", "inventory.py", "deploy.py", f"--data={data}", typed="\n" * 3)
    assert (run.code, "ZeroDivisionError" in run.stderr) == (1, True)
    assert "== certificates" not in run.stderr.partition("Beginning operation run")[2]


def test_fail_percent_does_not_apply_to_the_cluster(project):
    project.write("fail.py", HEAD + FAILING)
    scripts = ("fail.py", f"{ROOT}/deploy.py", f"--config={ROOT}/config.py")
    run = project.run("pyinfra", "inventory.py", *scripts, "-y", "--fail-percent=50")
    assert (run.code, "== packages" in run.stderr) == (1, False)


@pytest.mark.parametrize(
    "call", ["deploy_cluster(_if=lambda: False)", f"with host.when(lambda: False):\n    {CALL}"]
)
def test_a_condition_is_refused(project, call):
    assert_refused(project.pyinfra(call, "-y", "--data=rotate=all"), "the condition _if")


def test_a_password_is_saved_before_an_earlier_step_gets_it(project):
    before = store.read_file(project.path / "secrets.yml")
    assert project.pyinfra(FAILING + CALL + APP, "-y", "--data=rotate=all").code == 1
    assert store.read_file(project.path / "secrets.yml") == before
    for steps, status in ((APP + FAILING + CALL, 1), (APP + CALL, 0)):
        assert project.pyinfra(steps, "-y", "--data=rotate=all").code == status
        password = store.read_file(project.path / "secrets.yml").role("app")
        assert password != before.role("app")
        assert f":{password}@" in (project.path / "env").read_text()


@pytest.mark.parametrize("option", ["--serial", "--no-wait"])
def test_steps_that_do_not_wait_get_no_unsaved_password(project, option):
    (project.path / "secrets.yml").unlink()
    assert_refused(project.pyinfra(APP, "-y", option), "there is no secrets.yml")


def test_the_first_host_may_not_fail_after_the_others_have_left_the_saving_to_it(project):
    project.use_bare_hosts()
    (project.path / "secrets.yml").unlink()
    late = """
import gevent
from pyinfra import inventory, state
if host.name == "@fake/node1":
    while len(state.ops[inventory.get_host("@fake/node2")]) < 3:
        gevent.sleep(0.01)
    state.fail_hosts({inventory.get_host(host.name)})
"""
    assert_refused(project.pyinfra(late + CALL, "-y", "--data=phases=certificates"), "hosts failed")


# --- one cluster each -------------------------------------------------------------------------


@pytest.fixture
def environments(project):
    """A project with two inventories in one folder, and no secrets."""
    project.write("deploy.py", HEAD + CALL)
    (project.path / "secrets.yml").rename(project.path / "old.yml")
    for name in ("staging", "production"):
        text = (project.path / "inventory.py").read_text()
        project.write(f"inventories/{name}.py", text)
    return project


def deploy(project, name, *options, is_bare=False):
    inventory = project.path / f"inventories/{name}.py"
    text = inventory.read_text()
    inventory.write_text(text.replace("running as _", "fake as _") if is_bare else text)
    run = project.run("pyinfra", f"inventories/{name}.py", "deploy.py", "-y", *options)
    inventory.write_text(text)
    return run


def test_each_inventory_gets_its_own_file(environments):
    for name in ("staging", "production"):
        run = deploy(environments, name, is_bare=True)
        assert run.code == 0, run.output
    files = sorted(environments.path.glob("inventories/*.yml"))
    assert [each.name for each in files] == ["secrets-production.yml", "secrets-staging.yml"]
    production, staging = map(store.read_file, files)
    assert production.ca != staging.ca
    assert deploy(environments, "staging", "--data=rotate=all").code == 0
    assert store.read_file(files[0]) == production
    assert store.read_file(files[1]) != staging


def test_a_missing_file_is_not_replaced_by_another(environments):
    shutil.copy(environments.path / "old.yml", environments.path / "inventories/secrets.yml")
    missing = "there is no inventories/secrets-staging.yml"
    run = environments.run("pgha", "-c", "inventories/staging.py", "password", "app")
    assert_refused(run, missing)
    environments.write("deploy.py", HEAD + CALL + APP)
    assert_refused(deploy(environments, "staging", "--limit=web"), missing)
    assert_refused(deploy(environments, "staging"), "there is no secrets file")


def with_id(project, text):
    """Give the project's secrets another ID, and return a function that reads it."""
    file = project.path / "secrets.yml"
    store.replace(store.read_file(file), replace(SECRETS, id=text), file)
    return lambda: store.read_file(file).id


def written_ids(project):
    """Return the hosts on which a command has written the ID."""
    writes = (each for each in project.commands() if "secrets-id.pgha-new" in each["command"])
    return {each["host"] for each in writes}


@pytest.mark.parametrize(
    "words",
    [
        "deploy -y", "deploy --phases=certificates", "rotate passwords -y", "switchover -y",
        "check", "export-monitoring", "restore latest --confirm=pgha",
        "remove node3 --from=postgres -y", "restore-table orders --at=latest --load",
    ],
)  # fmt: skip
def test_no_command_uses_the_secrets_of_other_hosts(project, words):
    project.deployed = {"id": OTHER_ID}
    words = words.replace("node3", "@fake/node3").split()
    run = project.pgha(CALL, *words, log=str(project.path / "changes"))
    assert (run.code, run.stderr.count(f"whose secrets have the ID {OTHER_ID}")) == (1, 1)
    assert not (project.path / "changes").exists()


def test_a_failover_does_not_need_the_id(project):
    project.deployed = {"id": OTHER_ID}
    run = project.pgha(CALL, "failover", "@fake/node1", "--confirm=pgha", primary="")
    assert run.code == 0, run.output


def test_a_running_cluster_gets_its_id_from_the_next_deploy(project):
    project.deployed, stored_id = WITHOUT_ID, with_id(project, "")
    for words in (["switchover", "-y"], ["plan"], ["deploy", "--phases=certificates"]):
        assert (project.pgha(CALL, *words).code, stored_id()) == (0, "")
    assert not written_ids(project)
    assert project.pgha(CALL, "deploy", "-y").code == 0
    assert len(written_ids(project)) == 5
    # With a higher generation, the copies of colleagues could not even fail over.
    assert store.read_file(project.path / "secrets.yml") == replace(SECRETS, id=stored_id())
    assert len(stored_id()) == len(OTHER_ID)


def test_a_copy_without_the_id_gets_that_of_a_host_outside_the_run(project):
    project.deployed = WITHOUT_ID | {"node3": WITHOUT_ID | {"id": OTHER_ID}}
    stored_id = with_id(project, "")
    assert project.pyinfra(CALL, "-y", "--limit=haproxy").code == 0
    assert stored_id() == OTHER_ID


def test_secrets_without_an_id_need_the_ca_of_the_hosts(project):
    project.deployed = {"id": "", "ca": OTHER_CA.certificate}
    with_id(project, "")
    assert_refused(project.pgha(CALL, "deploy", "--phases=certificates"), "trusts another CA")


def test_the_second_cluster_with_the_same_secrets_is_only_kept_alive(project):
    project.deployed = WITHOUT_ID
    for words in (["deploy", "--phases=haproxy"], ["rotate", "passwords", "-y"]):
        assert_refused(project.pgha(CALL, *words), "Separate two clusters")
    for words in (["switchover", "-y"], ["deploy", "--phases=certificates"]):
        assert project.pgha(CALL, *words).code == 0
    assert not written_ids(project)


def test_secrets_without_an_id_stay_with_the_cluster_that_has_created_them(project):
    project.write("group_data/all.py", "cluster_name = 'staging'")
    project.deployed = WITHOUT_ID
    with_id(project, "")
    assert_refused(project.pgha(CALL, "rotate", "passwords", "-y"), "pgha has created its CA")
    with_id(project, "new")
    assert project.pgha(CALL, "deploy", "-y").code == 0


@pytest.mark.parametrize("stored", [SECRETS.id, ""])
@pytest.mark.parametrize("setting", ["", "secrets_command = 'cat secrets.yml'"])
def test_empty_hosts_take_used_secrets_only_for_a_restore(project, stored, setting):
    project.write("group_data/all.py", setting)
    project.use_bare_hosts()
    project.deployed = EMPTY
    with_id(project, stored)
    assert_refused(project.pyinfra(CALL), "cannot set up a new cluster")
    assert project.pyinfra(CALL, "-y", "--data=bootstrap=empty").code == 0
    assert len(written_ids(project)) == 5


def test_the_secrets_get_no_id_that_the_hosts_lack(project):
    project.use_bare_hosts()
    project.deployed = EMPTY
    (project.path / "secrets.yml").unlink()
    assert project.pyinfra(APP + FAILING + CALL).code == 1
    assert store.read_file(project.path / "secrets.yml").id == "new"
    assert project.pyinfra(APP + CALL).code == 0
    assert len(store.read_file(project.path / "secrets.yml").id) == len(OTHER_ID)


@pytest.mark.parametrize("line", ["", "secrets_store_command = 'false'"])
def test_a_person_adds_the_id_to_a_store_that_pgha_cannot_write(project, line):
    project.write("group_data/all.py", f"secrets_command = 'cat secrets.yml'\n{line}")
    project.deployed = WITHOUT_ID | {"id": OTHER_ID}
    with_id(project, "")
    run = project.pgha(CALL, "deploy", "-y")
    assert (run.code, f"Write `id: {OTHER_ID}`" in run.stderr) == (0, True)
    with_id(project, "new")  # any other new cluster would take these
    run = project.pgha(CALL, "deploy", "-y")
    assert (run.code, f"Write `id: {OTHER_ID}`" in run.stderr) == (1, True)


def test_a_store_that_loses_the_secrets_stops_the_deploy(project):
    line = "secrets_store_command = 'truncate -s 0 secrets.yml'"
    project.write("group_data/all.py", f"secrets_command = 'cat secrets.yml'\n{line}")
    project.deployed = WITHOUT_ID
    with_id(project, "")
    run = project.pgha(CALL, "deploy", "-y")
    assert (run.code, "Write `id" in run.stderr) == (1, False)


@pytest.mark.parametrize(("on_hosts", "left"), [(SECRETS.id, "new"), (OTHER_ID, SECRETS.id)])
def test_destroy_frees_only_the_secrets_of_its_cluster(project, on_hosts, left):
    project.deployed = {"id": on_hosts}
    run = project.pgha(CALL, "destroy", "--confirm=pgha")
    assert run.code == 0, run.output
    assert store.read_file(project.path / "secrets.yml").id == left


# --- git --------------------------------------------------------------------------------------


def added_by_git(folder):
    git(folder, "init")
    git(folder, "add", ".")
    return {*git(folder, "ls-files").split()}


@pytest.mark.parametrize("is_repository", [True, False])
def test_git_adds_no_private_file(project, is_repository):
    if is_repository:
        git(project.path, "init")
    project.write(".gitignore", "secrets/")
    project.use_bare_hosts()
    (project.path / "secrets.yml").unlink()
    for words in (["deploy", "-y"], ["client-certificate", "app"], ["export-monitoring"]):
        run = project.pgha(CALL, *words)
        assert run.code == 0, run.output
    added = added_by_git(project.path)
    assert "inventory.py" in added
    assert [name for name in added if "PRIVATE KEY" in (project.path / name).read_text()] == []
    assert {"app.key", "client.key"} == {path.name for path in project.path.rglob("*.key")}


def test_git_does_not_add_secrets_that_a_person_has_copied(project):
    (project.path / ".gitignore").unlink()
    assert project.pgha(CALL, "deploy", "-y", "--phases=system").code == 0
    assert "secrets.yml" not in added_by_git(project.path)


def test_git_does_not_add_the_keys_of_a_bucket(tmp_path):
    (tmp_path / ".gitignore").write_text("secrets.yml\n!*.yml\n")
    git(tmp_path, "init")
    Home(tmp_path).pgha("new", ".", "--database=10.1.0.1", "--backup=s3://b-1", "--region=eu-1")
    assert (tmp_path / "secrets.yml").exists()
    assert "secrets.yml" not in added_by_git(tmp_path)


def test_a_file_that_git_tracks_gets_no_secrets_unless_it_is_encrypted(project):
    git(project.path, "init")
    git(project.path, "add", "--force", "secrets.yml")
    project.write(".gitattributes", "secrets.yml filter=git-crypt\n")
    rotate = (CALL, "-y", "--data=rotate=all")
    assert_refused(project.pyinfra(*rotate), "git rm --cached secrets.yml")
    git(project.path, "config", "filter.git-crypt.clean", "base64")
    assert project.pyinfra(*rotate).code == 0
