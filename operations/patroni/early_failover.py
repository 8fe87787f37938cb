"""Early failover: a service on each member that releases the leader lock of a lost primary."""

from pathlib import Path

from pyinfra import host
from pyinfra.api import StringCommand

from operations import Commands, operation
from operations.util import files, services
from operations.util.files import File
from pgha import early_failover
from pgha.cluster import Node
from pgha.early_failover import fence
from pgha.errors import ClusterError
from pgha.platforms import PATRONI_PYTHON

UNIT = "pgha-early-failover.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
LIBRARY, STATE = "/usr/local/lib/pgha-early-failover", str(Path(fence.FILE).parent)
# The service may have fenced this host since the check below. Then only it can lift the fence.
REMOVE = (
    f"systemctl disable --now {UNIT} && if test -e {fence.FILE};"
    f" then systemctl enable --now {UNIT}; exit 1; else rm -rf {LIBRARY} {STATE} {UNIT_FILE}; fi"
)


@operation("Configure early failover")
def configure(node: Node) -> Commands:
    """Run the service if commits wait for replicas and the setting is on; remove it otherwise."""
    general, has_replicas = node.cluster.general, len(node.cluster.postgres_members) > 1
    if general.early_failover and general.durability != "async" and has_replicas:
        desired = _desired_files(node)
        yield from services.apply(UNIT, desired, [file.path for file in desired])
        return
    present = files.read([], also=[UNIT_FILE, fence.FILE])["paths"]
    if fence.FILE in present:
        raise ClusterError(
            f"cannot turn off early failover: {node.name} is fenced from a lost primary",
            f"Deploy again when it follows a primary. `systemctl status {UNIT}` shows its state.",
        )
    if UNIT_FILE in present:
        yield StringCommand(REMOVE)
    else:
        host.noop("failovers wait for the leader lock to expire")


def _desired_files(node: Node) -> list[File]:
    unit = files.render(
        "patroni/pgha-early-failover.service.j2",
        library=LIBRARY,
        python=PATRONI_PYTHON,
        patroni_config=node.platform.patroni_config,
        replicas=len(node.cluster.postgres_members) - 1,
    )
    return [*files.of_package(early_failover, LIBRARY), File(UNIT_FILE, unit)]
