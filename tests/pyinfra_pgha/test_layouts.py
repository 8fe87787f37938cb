"""Projects as people have them: their folders, their names, and their ways to make the call."""

import pytest

from pgha.model.secrets import store
from tests.pyinfra_pgha.projects import APP, CALL, CONFIG_LINE, HEAD, PASSWORD, assert_refused
from tests.support import command_line
from tests.support.clusters import ROOT
from tests.support.scripts import Run

pytestmark = pytest.mark.slow
QUICK = "phases=firewall"
SETTINGS = "haproxy_rw_port = 5555\n"


def assert_deployed(run):
    assert (run.code, "This deploy of" in run.stdout) == (0, True), run.stderr[-2000:]


def move_inventory(project, path):
    target = project.path / path
    target.parent.mkdir(parents=True, exist_ok=True)
    (project.path / "inventory.py").rename(target)
    (project.path / "secrets.yml").rename(store.source({}, {}, target.parent, target.stem).path)


# --- the same settings ------------------------------------------------------------------------

LAYOUTS = {
    "inventories/production.py": ["group_data/all.py"],
    "inventories/shop.py": ["group_data/shop.py", "inventories/group_data/all.py"],
    "inventories/eu/inventory.py": ["group_data/all.py", "inventories/eu/group_data/all.py"],
}


@pytest.mark.parametrize("inventory", LAYOUTS)
def test_pgha_reads_the_settings_and_the_script_that_pyinfra_reads(project, inventory):
    move_inventory(project, inventory)
    first, *others = LAYOUTS[inventory]
    project.write(first, f"{SETTINGS}print('read', __file__)")
    for name in others:
        project.write(name, "shop_port = 80\nprint('read', __file__)")
    project.write("deploy.py", HEAD + CALL + APP)
    # None of this may matter.
    project.path.chmod(0o777)
    (project.path / inventory).with_name(".git").touch()

    def read(run):
        assert run.code == 0, run.output
        return [line for line in run.stdout.splitlines() if line.startswith("read ")]

    by_pyinfra = read(project.run("pyinfra", inventory, "deploy.py", "--dry", "-y"))
    assert len(by_pyinfra) == len(LAYOUTS[inventory])
    for words in (["deploy", "-y", "--phases=firewall"], ["switchover", "-y"], ["psql"]):
        assert read(project.run("pgha", "-c", inventory, *words)) == by_pyinfra
    assert ":5555/" in (project.path / "env").read_text()


def test_a_linked_inventory_is_one_cluster(project):
    project.write("group_data/production.py", "haproxy_rw_port = 5555")
    (project.path / "inventory.py").rename(project.path / "production.py")
    (project.path / "inventory.py").symlink_to("production.py")
    assert_deployed(project.pyinfra(CALL + APP))
    by_pyinfra = (project.path / "env").read_text()
    assert_deployed(project.pgha(CALL + APP, "deploy", "-y"))
    assert (project.path / "env").read_text() == by_pyinfra


@pytest.fixture
def nested(project):
    """A cluster's folder in a project that has settings, too."""
    move_inventory(project, "staging/inventory.py")
    project.write("deploy.py", HEAD + CALL)
    project.write("group_data/all.py", f"{SETTINGS}print('read the root')")
    project.write("staging/group_data/all.py", "cluster_name = 'pgha'")
    return project


@pytest.mark.parametrize("name", ["staging", "staging/inventory.py"])
def test_only_a_project_of_its_own_does_without_the_settings_above(nested, name):
    for reads_root in (True, False):
        run = nested.run("pgha", "-c", name, "deploy", "-y", f"--{QUICK}")
        assert (run.code, "read the root" in run.stdout) == (0, reads_root), run.output
        nested.write("staging/config.py", CONFIG_LINE)
        nested.write("staging/deploy.py", HEAD + CALL)


@pytest.mark.parametrize(("folder", "name"), [("staging", "."), ("templates", "../staging")])
def test_a_run_in_another_folder_does_not_drop_the_settings_of_the_project(nested, folder, name):
    def pgha(*words):
        words, place = ("-c", name, *words), nested.path / folder
        return Run(*command_line.run(words, nested.environment(), "pgha", place))

    nested.write("staging/config.py", "DEBUG = True")  # of something else
    nested.deployed_with(haproxy_rw_port=5555)
    assert_refused(pgha("deploy", "-y"), "staging has no config.py")
    assert pgha("switchover", "-y").code == 0
    inventory = nested.path / "staging/inventory.py"
    inventory.write_text(inventory.read_text().replace("running as _", "fake as _"))
    assert_refused(pgha("deploy", "-y"), "cannot set up a cluster")


@pytest.mark.parametrize("words", ["deploy -y --limit=haproxy", "switchover -y", "reconnect"])
def test_each_command_runs_config_py_once(project, words):
    lines = "from pyinfra import config\nconfig.SUDO_PASSWORD = 'open sesame'\nprint('loaded')"
    project.write("config.py", f"{CONFIG_LINE}\n{lines}")
    run = project.pgha(CALL, *words.split(), sudo_password="open sesame")
    assert (run.code, run.output.count("loaded\n")) == (0, 1), run.output


def test_a_doubt_about_the_settings_stops_no_switchover(project):
    project.deployed_with(haproxy_rw_port=5555)
    assert_refused(project.pgha(CALL, "deploy", "-y"), "there are no settings")
    assert project.pgha(CALL, "switchover", "-y").code == 0


def test_config_py_neither_ends_a_command_nor_adds_to_its_output(project):
    project.write("config.py", f"{CONFIG_LINE}\nimport sys\nprint('hello')\nsys.exit('set TOKEN')")
    run = project.pgha(CALL, "password", "app")
    assert (run.code, run.stdout) == (0, f"{PASSWORD}\n")
    assert "set TOKEN" in run.stderr


def test_another_module_can_have_the_line_for_config_py(project):
    project.write("config.py", "import common.setup")
    project.write("common/setup.py", CONFIG_LINE)
    assert_deployed(project.pyinfra(CALL + APP, "-y", f"--data={QUICK}"))
    (project.path / "env").unlink()
    assert_deployed(project.pgha(CALL + APP, "deploy", "-y", f"--{QUICK}", "--exclude=haproxy"))
    assert (project.path / "env").exists()


@pytest.mark.parametrize("words", ["pyinfra inventory.py deploy.py -y", "pgha deploy -y"])
def test_only_the_command_line_has_options(project, words):
    project.write("deploy.py", HEAD + CALL)
    project.write("group_data/all.py", "rotate = 'app'\nphases = 'firewall,sytem'")
    assert_deployed(project.run(*words.split()))
    assert store.read_file(project.path / "secrets.yml").role("app") == PASSWORD


def test_no_settings_are_applied_after_config_py_has_failed(project):
    project.write(
        "config.py", f"import os\nos.environ['PORT'] = open('.env').read()\n{CONFIG_LINE}"
    )
    for words in (["rotate", "passwords", "-y"], ["deploy", "-y", "--only-cluster"]):
        assert_refused(project.pgha(CALL, *words), "config.py, line 2: FileNotFoundError")
    for words in (["status"], ["switchover", "-y"]):
        run = project.pgha(CALL, *words)
        assert (run.code, "FileNotFoundError" in run.stderr) == (0, True), run.output


def test_a_run_that_finds_no_settings_says_where_it_has_looked(project):
    move_inventory(project, "inventories/production.py")
    project.deployed_with(haproxy_rw_port=5555)
    project.write("deploy.py", HEAD + CALL)
    words = ("inventories/production.py", "deploy.py", "-y", f"--data={QUICK}")
    places = f"{project.path}/group_data and {project.path}/inventories/group_data"
    for data in ("", "shop_port = 80"):
        project.write("group_data/all.py", data)
        assert_refused(project.run("pyinfra", *words), f"there are no settings in {places}")
    project.write("group_data/all.py", "cluster_name = 'pgha'")  # the user has removed a line
    assert_deployed(project.run("pyinfra", *words))


def test_the_inventory_can_use_what_config_py_sets_up(project):
    project.write("config.py", f"{CONFIG_LINE}\nimport stage\n")
    project.write("stage.py", "import os\nos.environ['STAGE'] = 'eu'\n")
    text = (project.path / "inventory.py").read_text()
    project.write("inventory.py", f"{text}\n_stage = _os.environ['STAGE']\n")
    assert_deployed(project.pyinfra(CALL, "-y", f"--data={QUICK}"))
    assert_deployed(project.pgha(CALL, "deploy", "-y", "--limit=haproxy"))
    for words in (["switchover", "-y"], ["psql"]):
        run = project.pgha(CALL, *words)
        assert run.code == 0, run.output


# --- the project's names ----------------------------------------------------------------------

MODULES = {
    "operations/__init__.py": "from . import haproxy\nNAME = 'package'",
    "operations/haproxy.py": "import facts\nNAME = 'submodule'",
    "facts.py": "NAME = 'module'",
    "agents/monitor.py": "NAME = 'namespace'",
    "chaos/__init__.py": "NAME = 'chaos'",
    "templates/__init__.py": "NAME = 'templates'",
}
IMPORTS = """
import importlib, operations.haproxy, facts, chaos, templates
from agents import monitor
later = importlib.import_module("operations")
print(*(m.NAME for m in (later, operations.haproxy, facts, monitor, chaos, templates)))
"""


@pytest.mark.parametrize(
    "words", ["pyinfra inventory.py deploy.py -y", "pgha deploy -y", "pgha drift"]
)
def test_a_project_keeps_its_modules(project, words):
    for name, text in MODULES.items():
        project.write(name, text)
    project.write("config.py", f"import facts\n{CONFIG_LINE}\n")
    project.write("inventory.py", (project.path / "inventory.py").read_text() + IMPORTS)
    project.write("deploy.py", HEAD + IMPORTS + CALL + IMPORTS + APP)
    run = project.start(*words.split())
    assert run.code == (3 if "drift" in words else 0), run.stderr[-2000:]
    names = "package submodule module namespace chaos templates"
    assert {line for line in run.stdout.splitlines() if "submodule" in line} == {names}


OWN_DATA = {
    "secrets": {"stripe": "sk_live_X"},
    "database": {"password": "sk_live_X"},
    "rotate": "sk_live_X",
    "phases": ["sk_live_X"],
    "restarts": 3,
    "reboot": True,
    "role": ["db"],
    "roles": ["db"],
    "force": "yes",
    "drop": "sk_live_X",
    "secret": "sk_live_X",
    "candidate": "sk_live_X",
    "ip_address": "10.1.1.1",
    "zones": ["example.com"],
    "shop_postgresql_port": 1,
    "cluster_domain": "example.com",
    "monitoring_url": "https://example.com",
}


def test_a_project_keeps_its_data_and_its_groups(project):
    project.write("group_data/all.py", "".join(f"{k} = {v!r}\n" for k, v in OWN_DATA.items()))
    groups = "proxy = monitor = postgrest = postgres_lxc = web\n"
    project.write("inventory.py", (project.path / "inventory.py").read_text() + groups)
    runs = [project.pyinfra(CALL), project.pgha(CALL, "status")]
    assert project.pgha(CALL, "password", "app").stdout == f"{PASSWORD}\n"
    runs += [
        project.pgha(CALL, "switchover", "-y"),
        project.pgha(CALL, "rotate", "passwords", "-y"),
    ]
    for run in runs:
        assert (run.code, "sk_live_X" in run.output) == (0, False), run.output


@pytest.mark.parametrize(
    ("file", "line", "hint"),
    [
        ("inventory.py", "monitorng = web", "the group monitoring?"),
        ("inventory.py", "proxy = haproxy\ndel haproxy", "the group haproxy?"),
        ("group_data/all.py", "clustr_name = 'shop'", "cluster_name?"),
        ("group_data/all.py", "cluster_client_nets = []", "cluster_client_networks?"),
    ],
)
def test_a_misspelling_is_caught(project, file, line, hint):
    before = (project.path / file).read_text() if file == "inventory.py" else ""
    project.write(file, before + line)
    assert_refused(project.pyinfra(CALL), f"Did you mean {hint}")


def test_a_project_may_have_a_function_of_the_same_name(project):
    project.write("k3s.py", "def deploy_cluster():\n    print('k3s')\ndeploy_cluster()\n")
    assert project.run("pyinfra", "@local", "k3s.py", "-y").stdout == "k3s\n"


# --- the call ---------------------------------------------------------------------------------

STEPS = f"{HEAD}def database():\n    {CALL}def web():\n    server.shell('touch ran')\n"
CALLS = {
    "computed include": "from os import path\nlocal.include(path.join('tasks', 'call.py'))\n",
    "computed file": "name = 'call'\nlocal.include(f'tasks/{name}.py')\n",
    "relative import": "from tasks import database\ndatabase()\n",
    "computed name": "getattr(__import__('pyinfra_pgha'), 'deploy_' + 'cluster')()\n",
}


@pytest.fixture
def with_tasks(project):
    project.write("tasks/__init__.py", "from .steps import database, web")
    project.write("tasks/steps.py", STEPS)
    project.write("tasks/call.py", HEAD + CALL)
    return project


@pytest.mark.parametrize("name", CALLS)
def test_the_call_works_wherever_python_makes_it(with_tasks, name):
    options = ("-y", "--json", f"--data={QUICK}")
    plain, other = (with_tasks.pyinfra(each + APP, *options) for each in (CALL, CALLS[name]))
    assert other.code == 0, other.stderr
    assert [each.split("| ")[-1] for each in other.names] == [
        each.split("| ")[-1] for each in plain.names
    ]
    assert (
        "Configure the app"
        in with_tasks.pgha(CALLS[name] + APP.replace('"env"', '"e"'), "drift").stdout
    )
    assert_deployed(with_tasks.pgha(CALLS[name], "deploy", "-y", f"--{QUICK}"))


def test_pgha_runs_the_script_only_if_config_py_has_its_line(project):
    project.write("config.py", "")
    run = project.pgha("local.shell('touch ran')", "plan", "--phases=firewall")
    assert (run.code, "deploy.py is left out" in run.stderr) == (0, True)
    assert not (project.path / "ran").exists()


def test_the_command_line_can_name_the_function(project):
    assert_deployed(project.run("pyinfra", "inventory.py", "pyinfra_pgha.deploy_cluster", "-y"))


@pytest.mark.parametrize("options", [[], ["--limit=web"], ["--serial", "--data=phases=1"]])
def test_a_run_without_the_call_is_left_alone(with_tasks, options):
    with_tasks.write("group_data/all.py", "patroni_tll = 1")
    run = with_tasks.pyinfra("from tasks import web\nweb()", "-y", *options)
    assert (run.code, run.stdout) == (0, ""), run.stderr
    assert (with_tasks.path / "ran").exists()
    assert {each["command"] for each in with_tasks.commands()} <= {"touch ran"}


@pytest.mark.parametrize("call", [CALL, CALLS["relative import"]])
def test_hosts_that_are_down_or_fail_count_the_same_in_each_call(with_tasks, call):
    assert_refused(with_tasks.pyinfra(call, down=["node3"]), "needs @fake/node3")
    assert_deployed(with_tasks.pyinfra(call, "-y", "--data=phases=haproxy", down=["node3"]))
    run = with_tasks.pyinfra(call, "-y", "--data=phases=certificates", down=["node3"])
    assert (run.code, "Results:" in run.stderr) == (1, True), run.stderr[-2000:]
    failing = "if host.name == '@fake/node1':\n    python.call(lambda: 1 / 0)\n"
    run = with_tasks.pyinfra(failing + call)
    assert (run.code, "== packages" in run.stderr) == (1, False)
    assert_refused(with_tasks.pyinfra(call, "-y", "--serial"), "the hosts wait for each other")


def test_a_run_without_the_call_gets_only_saved_passwords(project):
    assert project.pyinfra(APP).code == 0
    assert PASSWORD in (project.path / "env").read_text()
    (project.path / "secrets.yml").unlink()
    assert_refused(project.pyinfra(APP), "there is no secrets.yml")


def test_a_second_script_removes_no_refusal(project):
    run = project.pyinfra(CALL, f"{ROOT}/verify.py", "-y", upgrade={"node1": "waiting"})
    assert_refused(run, "cannot run `deploy.py`")
    run = project.pyinfra(f"if True:\n    {CALL}", f"{ROOT}/verify.py", "-y")
    assert_refused(run, "Run your script by itself")


@pytest.mark.parametrize("steps", ["{reboot}{call}", "{call}{reboot}"])
def test_the_lock_is_taken_again_right_after_an_own_reconnect(project, steps):
    reboot = """
if host.name == "@fake/node1":
    python.call(lambda: (host.run_shell_command("reboot"), host.disconnect(), host.connect()))
"""
    assert_deployed(
        project.pyinfra(steps.format(reboot=reboot, call=CALL), "-y", f"--data={QUICK}")
    )
    commands = [each["command"] for each in project.commands() if each["host"] == "@fake/node1"]
    later = [each for each in commands[commands.index("reboot") :] if each != "reboot"]
    assert "flock -n 9" in later[0]
