"""A user's own project, with stock pyinfra and with `pgha`, on the simulated cluster."""

import shutil
from pathlib import Path

import pytest
import yaml

from tests.pyinfra_pgha.projects import APP, CALL, CONFIG_LINE, PASSWORD, assert_refused
from tests.support import command_line
from tests.support.clusters import ROOT, SECRETS
from tests.support.home import Home
from tests.support.scripts import EVERYTHING_SHOWN, Run

pytestmark = pytest.mark.slow


def test_the_call_runs_the_operations_of_our_own_deploy_py(project):
    packaged = project.pyinfra(CALL, "-y", "--json")
    words = ("inventory.py", f"{ROOT}/deploy.py", f"--config={ROOT}/config.py", "-y", "--json")
    ours = Run(*command_line.run(words, project.environment(), "pyinfra", project.path))
    assert len(ours.steps) > 20
    assert [step.removeprefix("pgha | ") for step in packaged.steps] == ours.steps


def test_own_steps_keep_their_order_on_all_hosts_and_do_not_become_root(project):
    steps = f"""
if "web" in host.groups:
    server.shell(name="First", commands="true")
    server.shell(name="Second", commands="true")
{CALL}
if "web" in host.groups:
    server.shell(name="After", commands="true")
else:
    python.call(name="Nested", function=lambda: server.shell(name="In", commands="own step"))
"""
    run = project.pyinfra(steps, "-y", "--json")
    assert run.names[:3] == ["First", "Second", "pgha | Wait for all hosts"]
    assert run.names[-4:] == ["pgha | Wait for all hosts", "After", "Nested", "In"]
    own = [each for each in project.commands() if each["command"] == "own step"]
    assert len({each["host"] for each in own}) == 5
    assert {(each["sudo"], each["shell_executable"]) for each in own} == {(False, "sh")}


def test_the_configuration_of_own_steps_does_not_reach_pgha(project):
    settings = "config.SUDO, config.SUDO_USER, config.SHELL = True, 'www', 'bash'"
    project.write("config.py", f"from pyinfra import config\n{CONFIG_LINE}\n{settings}")
    run = project.pgha(f"{CALL}server.shell('own step')", "deploy", "-y", "--exclude=web")
    assert run.code == 0, run.output
    for each in project.commands():
        is_own = each["command"] == "own step"
        assert (each["sudo_user"] == "www") == (each["shell_executable"] == "bash") == is_own
        calls_sudo = each["command"].startswith("exec 2>/dev/null; sudo -n ")  # for the history
        assert each["sudo"] or calls_sudo or "os-release" in each["command"]


def test_another_host_gets_the_url_and_the_ca_but_no_output_has_the_password(project):
    project.write("env", "DATABASE_URL=postgresql://app:the-older-one@10.0.0.31/app\n")
    failing = "    server.shell(f'echo {url}; echo {url.split(\"@\")[0][17:]} >&2; false')\n"
    run = project.pyinfra(CALL + APP + failing, "-y", *EVERYTHING_SHOWN)
    assert (project.path / "env").read_text() == (
        f"DATABASE_URL=postgresql://app:{PASSWORD}@10.0.0.31:5000/app"
        "?sslmode=verify-full&sslrootcert=/srv/my%20app/ca.crt\n"
    )
    assert (project.path / "ca.crt").read_text() == SECRETS.ca.certificate
    assert "+ DATABASE_URL=postgresql://app:*MASKED*@" in run.stderr
    again = project.pgha(CALL + APP + failing, "deploy", "-y")
    assert "*MASKED*" in again.stderr
    logs = [path.read_text() for path in project.path.glob("state/pgha/*/*.log")]
    for output in (run.output, again.output, *logs):
        assert PASSWORD not in output
        assert "the-older-one" not in output


def test_the_first_run_gives_the_password_that_it_saves(project):
    (project.path / "secrets.yml").unlink()
    assert_refused(project.pyinfra(CALL + APP, "-y", "--limit=web"), "there is no secrets.yml")
    project.use_bare_hosts()
    assert project.pyinfra(CALL + APP).code == 0
    password = yaml.safe_load((project.path / "secrets.yml").read_text())["roles"]["app"]
    assert f":{password}@" in (project.path / "env").read_text()


def test_plan_deploy_and_drift_include_own_steps(project):
    steps = f"{CALL}{APP}    server.shell(name='Restart', commands='true', _if=lambda: False)"
    for words in (["plan"], ["plan", "--limit=web"], ["drift"]):
        run = project.pgha(steps, *words)
        assert "Configure the app" in run.stdout, run.output
        assert "Restart  " not in run.stdout
        assert not (project.path / "env").exists()
    assert run.code == 3
    plan = project.pyinfra(steps, "--dry", "-y").stdout
    assert plan.index("This deploy of cluster") < plan.index("Configure the app")
    run = project.pgha(steps, "deploy", "--limit=web")
    assert (
        run.stdout
        == "\nThis deploy changed\n  Configure the app  @local\n  Trust the CA       @local\n"
    )
    assert "own steps" in run.stderr
    assert "@local" not in project.pgha(steps, "drift").stdout


def test_options_of_pyinfra_select_hosts_and_phases(project):
    options = ("--limit=haproxy", "--data=phases=firewall", "--data=release=7")
    run = project.pyinfra(CALL, "-y", "--json", *options)
    assert run.steps
    assert all(step.endswith(": haproxy") and "irewall" in step for step in run.steps)
    assert_refused(project.pyinfra(CALL, "-y", "--data=phase=etcd"), "Did you mean phases?")
    assert_refused(project.pyinfra(CALL, "-y", "--limit=wbe"), "matches no host")


def test_an_unfinished_procedure_refuses_own_steps_too(project):
    run = project.pyinfra(APP + CALL, upgrade={"node1": "waiting"})
    assert_refused(run, "cannot run `deploy.py`")
    assert "day2/" not in run.stderr, "this user has no such file"
    assert not (project.path / "env").exists()


@pytest.mark.parametrize(
    ("steps", "problem"),
    [
        (f"if 'postgres' in host.groups:\n    {CALL}", "was not called for @fake/haproxy"),
        (f"if 'web' in host.groups:\n    {CALL}else:\n    {CALL}", "from several places"),
        (CALL + CALL, "was called twice"),
    ],
)
@pytest.mark.parametrize("option", ["-y", "--dry"])
def test_all_hosts_must_share_one_call(project, steps, problem, option):
    run = project.pyinfra(steps, option)
    assert_refused(run, problem)
    assert "A deploy would change" not in run.stdout


def test_a_failure_in_the_cluster_ends_the_run_but_one_on_another_host_does_not(project):
    def failing_on(name):
        return f"if host.name == '{name}':\n    python.call(lambda: 1 / 0)\n{CALL}"

    on_member, on_web = (project.pyinfra(failing_on(name)) for name in ("@fake/node1", "@local"))
    assert (on_member.code, on_web.code) == (1, 1)
    assert "== packages ==" not in on_member.stderr
    assert "This deploy made" in on_web.stdout


def test_only_a_deploy_notices_that_another_host_is_down(project):
    state = {"web": "@fake/node5", "down": ["node5"]}
    for words in (["status"], ["switchover", "-y"], ["deploy", "-y", "--only-cluster"]):
        run = project.pgha(CALL + APP, *words, **state)
        assert (run.code, "@fake/node5" in run.output) == (0, False), run.output
    run = project.pgha(CALL + APP, "deploy", "-y", **state)
    assert (run.code, "@fake/node5 is down" in run.stderr) == (1, True)
    assert "This deploy made" in run.stdout


@pytest.mark.parametrize(
    "words", [["deploy", "-y"], ["check"], ["rotate", "passwords", "-y"], ["remove", "@fake/web"]]
)
def test_pgha_runs_no_command_on_another_host(project, words):
    run = project.pgha(CALL, *words, web="@fake/web")
    assert (run.code, "no host of the cluster" in run.stderr) in ((0, False), (1, True)), run.output
    assert "@fake/web" not in {each["host"] for each in project.commands()}


def test_a_run_without_the_line_in_config_py_prints_it(project):
    (project.path / "config.py").unlink()
    assert_refused(project.pyinfra(APP + CALL), f"\n    {CONFIG_LINE}\n")
    for name in ("deploy", "drift"):
        assert f"lacks the line `{CONFIG_LINE}`" in project.pgha(CALL, name).stderr
    assert_refused(project.pyinfra(f"local.include('{ROOT}/deploy.py')"), "Call deploy_cluster()")


def test_the_inventory_can_import_a_module_of_the_project(project):
    project.write("our_hosts.py", "")
    project.write(
        "inventory.py", f"import our_hosts\n{(project.path / 'inventory.py').read_text()}"
    )
    for words in (["psql"], ["switchover", "-y", "@fake/node1"]):
        run = project.pgha(CALL, *words)
        assert run.code == 0, run.output


def test_what_was_read_before_an_own_step_is_read_again(project):
    project.use_bare_hosts()

    def reads(steps):
        project.write("commands", "")
        assert project.pyinfra(steps + CALL, "-y", "--data=phases=packages").code == 0
        return sum("dpkg-query" in each["command"] for each in project.commands())

    assert reads("server.shell('true')\n") > reads("server.shell('true', _if=lambda: False)\n")


def test_the_end_of_a_failed_task_looks_at_no_other_host(project):
    inventory = (project.path / "inventory.py").read_text()
    project.write("inventory.py", inventory.replace("running as _running", "failing as _running"))
    run = project.pgha(
        CALL, "top", "@fake/node3", "--queries", task="top", web="@fake/node5", down=["node5"]
    )
    assert ("State: " in run.stderr, "node5" in run.stderr) == (True, False), run.stderr


def test_pgha_leaves_out_a_script_that_does_not_call_it(project):
    run = project.pgha("server.shell('touch ran')", "deploy", "-y")
    assert "This deploy made" in run.stdout
    assert (run.code, "so it is left out" in run.stderr) == (0, True)
    assert not (project.path / "ran").exists()


# --- pgha new ---------------------------------------------------------------------------------


def contents(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_a_new_folder_is_such_a_project(project, tmp_path_factory):
    home = Home(tmp_path_factory.mktemp("home"))
    assert home.pgha("new", "shop").returncode == 0
    for name in ("config.py", "deploy.py"):
        shutil.copy(home.path / "shop" / name, project.path)
    words = ("inventory.py", "deploy.py", "-y")
    run = Run(*command_line.run(words, project.environment(), "pyinfra", project.path))
    assert "This deploy made" in run.stdout


def test_the_folder_of_an_earlier_release_gets_only_the_two_scripts(tmp_path):
    folder = tmp_path / "Shop 1"
    folder.mkdir()
    (folder / "inventory.py").write_text("postgres = etcd = haproxy = pgbackrest = ['10.0.0.1']")
    (folder / ".gitignore").write_text("secrets.yml")
    before = contents(folder)
    assert Home(tmp_path).pgha("new", "Shop 1").returncode == 0
    assert contents(folder).items() >= before.items()
    assert contents(folder).keys() - before.keys() == {folder / "config.py", folder / "deploy.py"}


def test_an_existing_project_keeps_its_files_and_gets_the_lines_for_them(tmp_path):
    folder = tmp_path / "My_Infra"
    (folder / "group_data").mkdir(parents=True)
    for name in ("inventory.py", "group_data/all.py", "deploy.py", "config.py", ".gitignore"):
        (folder / name).write_text("# postgres = []\n")
    before = contents(folder)
    output = Home(tmp_path).pgha("new", "My_Infra", "--database=10.1.0.1").stdout
    assert contents(folder) == before
    for line in ("postgres = _nodes", 'cluster_name = "my-infra"', CALL, CONFIG_LINE):
        assert f"\n    {line}" in output
