"""What the health checks read of a host in any case. One command reads it in advance."""

from facts.archive import WalQueue
from facts.etcd import EtcdHealth
from facts.firewall import CloudInit
from facts.gate import GateState
from facts.host import FreeSpace
from facts.host_needs import HostLacks
from facts.pgbackrest import PgbackrestInfo, ScheduledCheckResults
from facts.postgresql import ParameterValues, TablespaceDirectories
from facts.secrets import DeployedSecrets
from facts.services import OutdatedServices
from facts.tls import TrustedCertificates
from facts.together import Request
from facts.unfinished import OpenImports, Unfinished
from facts.upgrades import VersionedObjects
from operations import packages, run
from operations.checks import hosts, pools
from operations.monitoring.own_metrics import written_directories
from operations.pgbackrest import inspection
from operations.tls import certificates
from pgha.cluster import Node
from pgha.settings.parameters import SAFE_VALUES

QUERIES = (GateState, TablespaceDirectories, WalQueue)


def of_the_checks(node: Node) -> list[Request]:
    cluster = node.cluster
    requests: list[Request] = [
        (Unfinished, {"data_dir": cluster.postgresql.data_dir}),
        (FreeSpace, {"paths": written_directories(node)}),
        (OutdatedServices, {}),
        (TrustedCertificates, {}),
        (DeployedSecrets, {}),
        *certificates.requests(node),
        packages.request(node),
        hosts.updates_request(node),
    ]
    if node.platform.is_debian:
        requests.append((CloudInit, {}))
    if run.first_of(cluster.etcd_members):
        requests.append((EtcdHealth, {"endpoints": cluster.etcd_endpoints}))
    if node.is_postgres:
        requests += [
            *((fact, {**node.server}) for fact in QUERIES),
            (ParameterValues, {**node.server, "names": [*SAFE_VALUES]}),
            (OpenImports, {"cluster": cluster.general.name, "port": cluster.postgresql.port}),
            (HostLacks, {**node.server}),
        ]
    if node.host == cluster.promotable_members[-1]:
        requests.append((VersionedObjects, {**node.server}))
    if node.is_haproxy:
        requests += [pools.request(node), pools.MESSAGES]
    if node.takes_backups:
        requests.append((ScheduledCheckResults, {"path": cluster.pgbackrest.metrics_path}))
    if node.host.is_repository:
        requests += [(PgbackrestInfo, {"stanza": cluster.stanza}), inspection.request(cluster)]
    return requests
