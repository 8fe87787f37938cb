"""The files with which the members upgrade themselves (pgha/agents/upgrade/)."""

import json
import shlex
from dataclasses import asdict

from pgha.agents import upgrade
from pgha.agents.restore.isolation import NO_WORKERS, PRIVATE, as_options
from pgha.agents.upgrade.member import Settings
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.owners_code import CodeInUpgrade
from pgha.facts.unlogged import UnloggedTables
from pgha.model.cluster import ARCHIVE_GET, ARCHIVE_PUSH, CREATE_REPLICA, SOCKET_DIR, Cluster, Node
from pgha.model.procedures.upgrade.major import UNIT, WORK, MajorPlan, at_version
from pgha.model.secrets import Secrets
from pgha.model.systems.platforms import PATRONI_PYTHON
from pgha.model.tls import PATRONI_CURL, ServiceIdentity
from pgha.operations import run
from pgha.operations.patroni import wal_directory
from pgha.operations.patroni.early_failover import etcd_access
from pgha.operations.patroni.members import PG_REWIND
from pgha.operations.procedures.restore.members import KEYS
from pgha.operations.util import files
from pgha.operations.util.files import Directory, File
from pgha.operations.util.programs import HAS_PYTHON, modules

PG_UPGRADE, SCRIPT = "/usr/local/bin/pgha-pg-upgrade", "/usr/local/sbin/pgha-upgrade"
UNIT_FILE, PASSFILE = f"/etc/systemd/system/{UNIT}", "/etc/pgha/upgrade.pgpass"
# In the primary's data directory: replicas read it as pg_rewind would, with that role's privileges.
# They cannot copy it over SSH, since database hosts cannot log in to each other.
BUNDLE = "pgha-upgrade.tar.gz"
LOG = "pgha-upgrade.log"  # of the last pg_upgrade that has failed, in the home of postgres


def old_data(cluster: Cluster) -> str:
    """Return where the rest of the old data lies after the upgrade. It cannot be started."""
    return f"{cluster.postgresql.data_dir}.upgrade-old"


def new_data(cluster: Cluster) -> str:
    """Return where the new data is created, until it replaces the data directory."""
    return f"{cluster.postgresql.data_dir}.upgrade-new"


def programs(old: Node, new: int) -> dict[str, str]:
    """Return the paths of programs that all scripts need."""
    return {
        "old_bin": old.platform.postgresql_bin,
        "new_bin": at_version(old, new).platform.postgresql_bin,
        "pg_upgrade": PG_UPGRADE,
    }


def pg_upgrade(old: Node, new: int) -> File:
    content = files.render(
        "upgrade/pgha-pg-upgrade.j2", **programs(old, new), socket_dir=SOCKET_DIR,
        port=old.cluster.postgresql.port, bundle=BUNDLE, log=LOG,
        private=" ".join(as_options(PRIVATE)), no_workers=" ".join(as_options(NO_WORKERS)),
        owners_code=CodeInUpgrade.query, anyway=run.options().anyway,
        unlogged_tables=UnloggedTables.query, may_lose_rows=run.options().lose_unlogged_rows,
    )  # fmt: skip
    return File(PG_UPGRADE, content, mode="755")


def of_member(old: Node, secrets: Secrets, plan: MajorPlan) -> list[File | Directory]:
    """Return all files of a member. The plan comes first: it shows that there may be others."""
    password = secrets.rewind.replace("\\", "\\\\").replace(":", "\\:")
    settings = json.dumps(asdict(_settings(old, secrets, plan)), indent=2)
    script = files.render("upgrade/pgha-upgrade.j2", work=WORK, python=PATRONI_PYTHON)
    values = {"plan": plan, "data": old.cluster.postgresql.data_dir, "script": SCRIPT}
    return [
        Directory(WORK, mode="700"),
        File(f"{WORK}/plan", plan.text),
        File(f"{WORK}/settings", f"{settings}\n", mode="600"),
        File(PASSFILE, f"*:*:*:rewind_user:{password}\n", "postgres", "postgres", "600"),
        pg_upgrade(old, plan.new),
        *modules(upgrade, WORK),
        File(SCRIPT, script, mode="755", check=HAS_PYTHON),
        File(UNIT_FILE, files.render("upgrade/pgha-upgrade.service.j2", **values)),
    ]


def _settings(old: Node, secrets: Secrets, plan: MajorPlan) -> Settings:
    cluster, port = old.cluster, old.cluster.postgresql.port
    identity = ServiceIdentity("postgres", old.name)
    return Settings(
        name=old.name, primary=plan.primary, keeper=plan.keeper, old_system=plan.system,
        data=cluster.postgresql.data_dir, old_data=old_data(cluster), new_data=new_data(cluster),
        **programs(old, plan.new), port=port, rest_urls=cluster.rest_urls,
        primary_login=f"host={cluster.host(plan.primary).address} port={port} user=rewind_user"
        f" dbname=postgres {cluster.server_verification} connect_timeout=5",
        patroni=etcd_access(old, secrets),
        patronictl=["patronictl", "-c", old.platform.patroni_config],
        curl=[*shlex.split(PATRONI_CURL), "--cert", identity.certificate, "--key", identity.key],
        environment=[f"HOME={old.platform.postgres_home}", f"PGPASSFILE={PASSFILE}"],
        as_owner=AS_OWNER, old_keys=[*KEYS],
        # What names the programs, and runs before the next step of the run can write it again.
        files=[
            old.platform.patroni_config, PG_REWIND, ARCHIVE_GET, ARCHIVE_PUSH, CREATE_REPLICA,
            *wal_directory.wrappers(cluster).values(),
        ],
        wal_script=cluster.wal_script,
    )  # fmt: skip
