"""The secrets of a project are never lost, shared or committed by accident."""

import shutil
import subprocess

import pytest

from pgha.inventory import sharing
from pgha.secrets import store
from tests.pyinfra_pgha.projects import APP, CALL, HEAD, assert_refused
from tests.support.clusters import ROOT
from tests.support.home import Home

pytestmark = pytest.mark.slow
FAILING = "if host.name == '@fake/node1':\n    python.call(lambda: 1 / 0)\n"
ROTATE = ("--dry", "--data=rotate=all")


def git(folder, *words):
    subprocess.run(["git", "-C", str(folder), *words], check=True, capture_output=True)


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
        assert (run.code, "Separate two" in run.output) == (0, False), run.output
    files = sorted(environments.path.glob("inventories/*.yml"))
    assert [each.name for each in files] == ["secrets-production.yml", "secrets-staging.yml"]
    production, staging = map(store.read_file, files)
    assert production.ca != staging.ca
    assert deploy(environments, "staging", "--data=rotate=all").code == 0
    assert store.read_file(files[0]) == production
    assert store.read_file(files[1]) != staging


def test_a_shared_file_works_until_a_rotation(environments):
    shared = environments.path / "inventories/secrets.yml"
    shutil.copy(environments.path / "old.yml", shared)
    run = deploy(environments, "staging")
    assert (run.code, "shares inventories/secrets.yml with production.py" in run.stderr) == (
        0,
        True,
    )
    assert_refused(deploy(environments, "production", "--data=rotate=all"), "cannot rotate")
    assert_refused(
        deploy(environments, "staging", is_bare=True), "may have the secrets of production.py"
    )
    shutil.copy(shared, shared.with_name("secrets-staging.yml"))
    assert deploy(environments, "staging", "--data=rotate=all").code == 0
    assert shared.read_text() == (environments.path / "old.yml").read_text()
    assert "Separate two" not in deploy(environments, "production").output


@pytest.mark.parametrize("setting", ["", "secrets_command = 'cat secrets.yml'"])
def test_a_new_cluster_does_not_take_the_secrets_of_another_one(project, setting):
    project.write("group_data/all.py", f"cluster_name = 'wiki'\n{setting}\n")
    run = project.pyinfra(CALL)
    assert (run.code, "has the CA of the cluster pgha" in run.stderr) == (0, True)
    project.use_bare_hosts()
    assert_refused(project.pyinfra(CALL), "belongs to the cluster pgha")


def test_a_lost_cluster_gets_the_secrets_that_the_command_names(project):
    project.write("group_data/all.py", "cluster_name = 'wiki'")
    project.use_bare_hosts()
    run = project.pyinfra(CALL, "--dry", "-y", "--data=secrets_file=secrets.yml")
    assert (run.code, "has the CA of the cluster pgha" in run.stderr) == (0, True)


def test_inventories_in_folders_of_their_own_can_share_a_command(project):
    text = (project.path / "inventory.py").read_text()
    (project.path / "inventory.py").unlink()
    for name in ("production", "staging"):
        project.write(f"envs/{name}/inventory.py", text)
    project.write("envs/web/inventory.py", "web = [('web1', {'url': 'postgres://db'})]")
    project.write("envs/production/report.py", "from inventory import postgres")
    commands = "secrets_command = 'cat secrets.yml'\nsecrets_store_command = 'tee secrets.yml'"
    project.write("group_data/all.py", commands)
    rotate = (CALL, "-c", "envs/production", "rotate", "passwords", "-y")
    assert_refused(project.pgha(*rotate), "also has the secrets of envs/staging/inventory.py")
    project.write("envs/staging/inventory.py", text.replace("running as _", "fake as _"))
    assert_refused(project.pgha(CALL, "-c", "envs/staging", "plan"), "may have the secrets of")
    project.write("envs/staging/group_data/all.py", "secrets_command = 'cat staging.yml'")
    assert project.pgha(*rotate).code == 0
    for groups in ("from hosts import *", "(postgres, etcd) = get_groups()"):
        project.write("inventory.py", groups)
        assert_refused(project.pgha(*rotate), "also has the secrets of inventory.py")
    (project.path / "inventory.py").unlink()
    project.write("group_data/inventory.py", commands)  # it overrides the all.py of staging
    assert_refused(project.pgha(*rotate), "envs/staging/inventory.py")


def test_a_neighbor_may_import_its_hosts(environments):
    shutil.copy(environments.path / "old.yml", environments.path / "inventories/secrets.yml")
    environments.write("inventories/staging.py", "from hosts import (\n    etcd,\n    postgres,\n)")
    assert_refused(deploy(environments, "production", *ROTATE), "also has the secrets of staging")


HOSTS = "_ssh = {}\npostgres = ['db1']\netcd = postgres\n"


@pytest.mark.parametrize(
    ("own", "other", "is_neighbor"),
    [
        (f"from other import _ssh\n{HOSTS}", HOSTS, True),
        (f"from other import _ssh\n{HOSTS}", "from pgha.inventory import terraform", True),
        (f"from other import _ssh as _login, _sudo  # ours, too\n{HOSTS}", HOSTS, True),
        (HOSTS, "from sites.hosts import *", True),
        (HOSTS, "from sites.unused import *", True),
        (HOSTS, f"# for deploy_cluster\ndef _get_groups(): ...\n{HOSTS}", True),
        (HOSTS, HOSTS.replace("postgres =", "postgres: list[str] ="), True),
        (HOSTS, "from own import *", False),
        (HOSTS, "from sites.script import *", False),
        (HOSTS, "from sites.apart import *", False),
        (HOSTS, "from sites.used import *", False),
        ("from other import _ssh, load", "from pgha.inventory import terraform", False),
        (HOSTS, "from os.path import *", False),
        ("from other import *", HOSTS, False),
        ("from sites.hosts import *", "from sites.hosts import *", False),
        (HOSTS, "class Ports:\n  postgres: int = 5432\n  etcd: int = 2379", False),
        ("import other as _other\npostgres = etcd = _other.postgres", HOSTS, False),
        ("from other import _ssh, etcd, postgres\npostgres = (postgres, {})", HOSTS, False),
        (f"import other\n{HOSTS}", "def of():\n  postgres = 1\n  etcd = 2", False),
    ],
)
def test_only_a_file_with_other_groups_is_a_neighbor(tmp_path, own, other, is_neighbor):
    (tmp_path / "sites").mkdir()
    files = {"own.py": own, "other.py": other, "sites/hosts.py": HOSTS, "secrets.yml": ""}
    files["sites/script.py"] = "postgres = etcd = inventory.get_group('postgres')"
    files["sites/apart.py"] = f"{HOSTS}postgres = (postgres, {{'secrets_file': 'other.yml'}})"
    files["sites/unused.py"] = f"{HOSTS}_staging = {{'secrets_file': 'other.yml'}}"
    files["sites/used.py"] = f"{files['sites/unused.py']}\npostgres = (postgres, _staging)"
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    source = store.source({}, {}, tmp_path, "own")
    found = sharing.neighbors(tmp_path / "own.py", source, {"all": {}})
    assert found == ["other.py"] * is_neighbor


def test_the_common_file_of_another_cluster_is_no_copy(environments):
    shutil.copy(environments.path / "old.yml", environments.path / "inventories/secrets.yml")
    environments.write("inventories/production.py", "from hosts import *")
    environments.write("group_data/staging.py", "cluster_name = 'staging'")
    assert_refused(deploy(environments, "staging", *ROTATE), "the secrets of the cluster pgha")


def test_a_source_in_the_common_settings_is_shared_too(environments):
    environments.write("group_data/all.py", "secrets_file = '../old.yml'")
    assert_refused(deploy(environments, "staging", is_bare=True), "may have the secrets of")
    assert_refused(deploy(environments, "production", "--data=rotate=all"), "cannot rotate")


@pytest.mark.parametrize(
    ("settings", "file"),
    [
        ("group_data/production.py", "secrets.yml"),
        ("group_data/all.py", "secrets-production.yml"),
    ],
)
def test_a_named_file_is_shared_if_another_inventory_gets_it_too(environments, settings, file):
    shutil.copy(environments.path / "old.yml", environments.path / "inventories" / file)
    environments.write(settings, f"secrets_file = {file!r}")
    assert_refused(deploy(environments, "staging", is_bare=True), "may have the secrets of")
    for name in ("staging", "production"):
        assert_refused(deploy(environments, name, *ROTATE), "also has the secrets of")


@pytest.mark.parametrize(
    ("line", "is_shared"),
    [
        ("# secrets_file = 'other.yml'", True),
        ("app = (['app1'], {'secrets_file': 'other.yml'})", True),
        ("postgres = (postgres, {'secrets_file': 'other.yml'})", False),
    ],
)
def test_only_data_of_the_cluster_gives_a_neighbor_another_file(environments, line, is_shared):
    shutil.copy(environments.path / "old.yml", environments.path / "inventories/secrets.yml")
    staging = environments.path / "inventories/staging.py"
    staging.write_text(f"{staging.read_text()}{line}\n")
    run = deploy(environments, "production", *ROTATE)
    assert (run.code, "cannot rotate" in run.stderr) == (int(is_shared), is_shared)


def test_a_computed_source_is_rotated_if_it_is_known_to_be_apart(environments):
    def rotate(stage):
        (environments.path / stage).mkdir(exist_ok=True)
        shutil.copy(environments.path / "old.yml", environments.path / stage / "secrets.yml")
        settings = f"_stage = {stage!r}\nsecrets_file = f'../{{_stage}}/secrets.yml'"
        environments.write("group_data/all.py", settings)
        return deploy(environments, "production", *ROTATE)

    assert rotate("production").code == 0
    assert_refused(rotate("prod"), "also has the secrets of staging.py")
    environments.write("group_data/staging.py", "secrets_file = '../stage/secrets.yml'")
    assert rotate("prod").code == 0


def test_settings_that_a_neighbor_imports_count(environments):
    environments.write("common.py", "secrets_file = '../old.yml'")
    for name in ("staging", "production"):
        environments.write(f"group_data/{name}.py", "from common import *")
    assert_refused(deploy(environments, "production", *ROTATE), "also has the secrets of staging")


def test_a_mistake_in_the_settings_of_a_neighbor_stops_no_deploy(environments):
    shutil.copy(environments.path / "old.yml", environments.path / "inventories/secrets.yml")
    environments.write("group_data/staging.py", "secrets_store_command = 'true'")
    assert deploy(environments, "production", "--dry").code == 0


def test_a_file_of_the_project_with_a_similar_name_is_left_alone(tmp_path):
    (tmp_path / "secrets.yml").touch()
    (tmp_path / "secrets-production.yml").write_text("stripe: sk_live_X")
    assert store.source({}, {}, tmp_path, "production").path == tmp_path / "secrets.yml"


def test_only_a_copy_of_the_secrets_of_another_cluster_is_rotated(project):
    (project.path / "shop").mkdir()
    shutil.copy(project.path / "secrets.yml", project.path / "shop")
    project.write("group_data/all.py", "cluster_name = 'wiki'\nsecrets_file = 'shop/secrets.yml'")
    options = ("--dry", "-y", "--data=rotate=all")
    assert_refused(project.pyinfra(CALL, *options), "also has the secrets of the cluster pgha")
    project.write("group_data/all.py", "cluster_name = 'wiki'")
    assert project.pyinfra(CALL, *options).code == 0


def test_a_file_that_the_settings_name_is_used(tmp_path):
    source = store.source({}, {"secrets_file": "secrets.yml"}, tmp_path, "production")
    assert source.path == tmp_path / "secrets.yml"


def test_a_clone_may_take_the_secrets_of_its_original(project):
    source = {"stanza": "pgha", "address": "10.9.0.1", "host_key": "ssh-ed25519 " + "A" * 68}
    project.write("group_data/all.py", f"cluster_name = 'copy'\nclone_source = {source}\n")
    project.use_bare_hosts()
    run = project.pyinfra(CALL, "--dry", "-y")
    assert (run.code, "cluster pgha" in run.stderr) == (0, False), run.stderr


# --- git --------------------------------------------------------------------------------------


def test_a_deploy_asks_git(project):
    def warns():
        run = project.pgha(CALL, "deploy", "-y", "--phases=system")
        assert run.code == 0, run.output
        return "git does not ignore secrets.yml" in run.stderr

    git(project.path, "init")
    project.write(".gitignore", "secrets/\n")
    assert warns()
    project.write(".gitignore", "*.yml\n")
    assert not warns()
    git(project.path, "add", "--force", "secrets.yml")
    assert warns()
    project.write(".gitattributes", "secrets.yml filter=git-crypt\n")
    assert not warns()


def test_a_file_that_git_would_commit_is_not_created(project):
    git(project.path, "init")
    project.use_bare_hosts()
    (project.path / "secrets.yml").unlink()
    assert_refused(project.pyinfra(CALL), "Add the line secrets.yml to .gitignore")
    assert not (project.path / "secrets.yml").exists()


@pytest.mark.parametrize(
    ("lines", "is_repository", "is_enough"),
    [
        ("secrets/", True, False),
        ("secrets/", False, False),
        ("secrets.yml\n!*.yml", True, False),
        ("*.yml", True, True),
    ],
)
def test_pgha_new_asks_git(tmp_path, lines, is_repository, is_enough):
    if is_repository:
        git(tmp_path, "init")
    (tmp_path / ".gitignore").write_text(lines)
    output = Home(tmp_path).pgha("new", ".", "--database=10.1.0.1").stdout
    assert ("secrets*.yml" not in output) == is_enough
