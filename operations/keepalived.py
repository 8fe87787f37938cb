"""keepalived: keep the virtual IP on one HAProxy host, and only while HAProxy answers there."""

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.network import InterfaceOf
from pgha.model.cluster import Node
from pgha.operations import Commands, operation
from pgha.operations.util import files, services
from pgha.operations.util.errors import refuse_or_skip
from pgha.operations.util.files import File
from pgha.operations.util.reading import read

UNIT = "keepalived.service"
CONFIG = "/etc/keepalived/keepalived.conf"
DROP_IN = f"/etc/systemd/system/{UNIT}.d/pgha.conf"
# The VRRP priority of the first HAProxy host in the inventory; each further host has one less.
FIRST_PRIORITY = 200
# As the user of its script: keepalived 2.2.7 kills itself when another user tests the file.
CHECK = "runuser -u nobody -- keepalived --config-test --use-file {}"


def deploy(node: Node) -> None:
    """Share the virtual IP with the other HAProxy hosts, if the settings name one."""
    if node.cluster.haproxy.virtual_ip:
        configure(node=node)
    else:
        remove()


@operation("Configure the virtual IP")
def configure(node: Node) -> Commands:
    """Configure and start keepalived.

    A reload keeps the address. A changed drop-in needs a restart, which drops it for a moment.
    """
    interface = read(InterfaceOf, address=node.host.address)
    if not interface:
        problem = f"no network interface has the address {node.host.address}"
        refuse_or_skip(problem, "Set the host's own address in the inventory.")
        return
    content = files.render(
        "keepalived/keepalived.conf.j2",
        cluster=node.cluster,
        host=node.host,
        interface=interface,
        priority=FIRST_PRIORITY - node.cluster.haproxy_hosts.index(node.host),
        advert_seconds=node.cluster.haproxy.check_ms / 2000,
    )
    drop_in = files.render("keepalived/service.conf.j2", has_selinux=not node.platform.is_debian)
    desired = [File(DROP_IN, drop_in), File(CONFIG, content, check=CHECK)]
    yield from services.apply(UNIT, desired, [DROP_IN])


@operation("Remove the virtual IP")
def remove() -> Commands:
    """Stop keepalived if an earlier deploy started it; leave any other keepalived alone."""
    if DROP_IN not in files.read([], also=[DROP_IN])["paths"]:
        host.noop("there is no virtual IP")
        return
    yield StringCommand(f"systemctl disable --now {UNIT} && rm -f {CONFIG} {DROP_IN}")
