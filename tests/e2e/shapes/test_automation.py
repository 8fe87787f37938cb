"""The inventory and the workflow of docs/automation.md deploy one host, as they are printed."""

import json
import shutil

import pytest
import yaml

from tests.e2e.support import states
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder
from tests.testbed.hosts import known_hosts, ssh_key

pytestmark = pytest.mark.long

EXTENSIONS = ["pg_partman", "pg_repack", "timescaledb"]
ATTRIBUTES = "SELECT rolcreatedb, rolbypassrls FROM pg_roles WHERE rolname = 'migrations'"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Folder:
    states.enter_bare(PGHA_BASE="debian13", PGHA_NODES="1", PGHA_SHARED="1")
    folder = Folder(tmp_path_factory.mktemp("repository"))
    folder.create()
    folder.configure(
        packages_source="distribution", postgresql_version=17,  # Debian has all three extensions
        secrets_command="cat entry", secrets_store_command="tee entry",
        postgresql_databases={"app": {"extensions": EXTENSIONS}},
    )  # fmt: skip
    groups = ["postgres", "etcd", "haproxy", "pgbackrest"]
    hosts = {"node1": {"address": bed.HOSTS["node1"].address, "groups": groups}}
    (folder.path / "hosts.json").write_text(json.dumps(hosts))
    (folder.path / "entry").touch()
    folder.inventory.write_text(printed("automation", "_terraform.groups"))
    shutil.copy(known_hosts(bed.NAME), folder.path)
    folder.environment |= {
        "HOME": str(tmp_path_factory.mktemp("runner")),
        "SSH_KEY": ssh_key(bed.NAME).read_text().strip(),
        "GITHUB_STEP_SUMMARY": "summary",
    }
    return folder


def job(event: str) -> str:
    """Return the last step of the workflow, as GitHub runs it with `shell: bash`."""
    step = yaml.safe_load(printed("automation", "runs-on"))["jobs"]["pgha"]["steps"][-1]
    return f"set -o pipefail; GITHUB_EVENT_NAME={event}\n{step['run']}"


def test_the_first_merge_stores_the_secrets_and_creates_the_extensions(folder: Folder) -> None:
    assert "checks passed" in folder.run(job("push"))
    assert "ca_key" in (folder.path / "entry").read_text()
    assert not (folder.path / "secrets.yml").exists()
    assert {*bed.sql("node1", "\\c app\nSELECT extname FROM pg_extension").split()} > {*EXTENSIONS}


def test_a_pull_request_shows_the_plan_and_changes_nothing(folder: Folder) -> None:
    roles = {"app": {}, "migrations": {"createdb": True, "bypassrls": True}}
    folder.configure(postgresql_roles=roles)
    folder.run(job("pull_request"))
    assert "new migrations" in (folder.path / "summary").read_text()
    assert "migrations" not in (folder.path / "entry").read_text()
    assert bed.sql("node1", ATTRIBUTES) == ""


def test_no_password_is_used_before_it_is_stored(folder: Folder) -> None:
    folder.configure(secrets_store_command="tee another-entry")
    assert "does not print what" in folder.refused(job("push"))
    assert bed.sql("node1", ATTRIBUTES) == ""
    folder.configure(secrets_store_command="tee entry")
    log = folder.run(job("push"))
    assert yaml.safe_load((folder.path / "entry").read_text())["roles"]["migrations"] not in log
    assert bed.sql("node1", ATTRIBUTES) == "t|t"


def test_an_attribute_leaves_with_its_setting(folder: Folder) -> None:
    folder.configure(postgresql_roles={"app": {}, "migrations": {"createdb": True}})
    folder.run(job("push"))
    assert bed.sql("node1", ATTRIBUTES) == "t|f"
