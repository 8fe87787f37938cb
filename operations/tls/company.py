"""The company's certificate on the ports of applications.

PostgreSQL has one certificate for all its clients, also for replicas and PgBouncer. None of their
connections fails, because a deploy takes these steps on all hosts, in this order:

1. `trust` adds the new root, and keeps the old one.
2. `present` replaces the certificate. The first one has to wait until Patroni and PgBouncer are
   configured for it, so its file holds the cluster's own certificate until then (`use_own`). The
   way back begins with that, too.
3. `clean_up` removes the old root.
"""

import re
from functools import cache
from pathlib import Path

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.tls import Handshakes, TrustedCertificates, TrustedServers
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, company_certificate
from pgha.model.secrets.company_certificate import Chain
from pgha.model.tls import SERVERS_FILE, ServiceIdentity, utc_now
from pgha.operations import Commands, operation, record, run
from pgha.operations.tls.certificates import (
    RELOAD_PGBOUNCER,
    SLOW_RELOAD_SECONDS,
    UNITS,
    reload_command,
)
from pgha.operations.util import files, other_site
from pgha.operations.util.errors import readable, report_errors
from pgha.operations.util.files import File
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.wait import look_at, wait_for_all, wait_until

CERTIFICATE = re.compile(r"-----BEGIN.+?-----END CERTIFICATE-----\n", re.DOTALL)

# --- on this machine --------------------------------------------------------------------------


@cache
def chain() -> Chain | None:
    """Return the chain that the settings name; raises ClusterError."""
    name = run.cluster().tls.certificate_file
    return company_certificate.read_chain(_path(name)) if name else None


@cache
def roots() -> list[str]:
    """Return the company's root CAs of both sites; raises ClusterError."""
    cluster, chains = run.cluster(), [chain()]
    if cluster.other and (name := cluster.other.tls.certificate_file):
        folder = other_site.resolved(run.inventory_directory(), cluster.general.other_folder)
        chains.append(company_certificate.read_chain(_path(name, folder)))
    return [each.root for each in chains if each]


@cache
def _content() -> str:
    """Return the checked chain with its key, or "" without these settings; raises ClusterError."""
    cluster, own = run.cluster(), chain()
    if not (own and cluster.tls.key_file):
        return ""
    addresses = [ip] if (ip := cluster.haproxy.virtual_ip) else cluster.client_addresses
    company_certificate.check(own, cluster.tls.client_names or addresses, utc_now())
    return company_certificate.with_key(own, _path(cluster.tls.key_file))


def _path(name: str, folder: Path | None = None) -> Path:
    return (folder or run.inventory_directory()) / Path(name).expanduser()


def refuse(node: Node) -> None:
    """Refuse a faulty certificate, and a run that cannot take all steps (ClusterError)."""
    if not _is_involved(node):
        return
    _content()
    is_wanted, problem = node.cluster.trusts_company, "cannot change the CA for clients"
    if run.options().phases and _applied(node) and bool(read(TrustedServers)) != is_wanted:
        raise ClusterError(f"{problem} in single phases", "Deploy all phases.")
    for name in _left_out(node):
        trusted = read_if_up(TrustedServers, name) or ""
        is_ready = bool(trusted) == is_wanted and all(root in trusted for root in roots())
        own_ca = read_if_up(TrustedCertificates, name)  # none if it is down, or not deployed yet
        if own_ca and not is_ready:
            raise ClusterError(f"{problem} without {name}", "Deploy to all hosts.")


# --- the steps --------------------------------------------------------------------------------


def prepare(node: Node, secrets: Secrets) -> None:
    """Take step 1. Call this after the cluster's own certificates are issued."""
    if node.cluster.trusts_company:
        trust(node=node, secrets=secrets)
    if _is_involved(node):
        use_own(node=node)


def renew(node: Node) -> None:
    """Take step 2 where it need not wait. With an expired certificate, no later phase would end."""
    if node.cluster.tls.certificate_file:
        wait_for_all()
        if not _applied(node) or _applied(node).get("tls_certificate_file"):
            present(node=node)


def finish(node: Node, secrets: Secrets) -> None:
    """Take the remaining steps, after all services are configured."""
    if _is_involved(node):
        wait_for_all()
        present(node=node)
        wait_for_all()
        clean_up(node=node, secrets=secrets)


@report_errors()
def before_first_start(node: Node, secrets: Secrets) -> None:
    """Write all files for an adoption, while the old services still have the ports."""
    if _content():
        trust(node=node, secrets=secrets)
        present(node=node, reloads=False)


def _is_involved(node: Node) -> bool:
    return node.cluster.trusts_company or bool(read(TrustedServers))


def _left_out(node: Node) -> list[str]:
    return [each.name for each in node.cluster.hosts if each.name not in run.active_hosts()]


def _applied(node: Node) -> dict[str, object]:
    """Return the settings of this host's last complete deploy."""
    applied = record.applied.get(node.name)
    return dict(applied.settings) if applied and applied.version else {}


@operation("Trust the company's CA")
def trust(node: Node, secrets: Secrets) -> Commands:
    yield from _write_trust(node, secrets, kept=readable(read(TrustedServers), SERVERS_FILE))


@operation("Prepare the certificate for clients")
def use_own(node: Node) -> Commands:
    """Copy the cluster's certificate to the company's file, if that is new or will be removed."""
    identities, is_wanted = _identities(node), bool(node.cluster.tls.certificate_file)
    existing = files.read([], also=[each.company_file for each in identities])["paths"]
    due = [each for each in identities if (each.company_file in existing) != is_wanted]
    if not due:
        host.noop("it is prepared")
    for each in due:
        staged = f"{each.company_file}.pgha-new"
        yield StringCommand(
            f"install -o {each.owner} -m 600 {each.certificate} {staged}"
            f" && cat {each.key} >>{staged} && mv -f {staged} {each.company_file}"
        )


@operation("Present the company's certificate")
def present(node: Node, reloads: bool = True) -> Commands:
    """Write the certificate, and reload the services that run. Sessions continue."""
    identities = [each for each in _identities(node) if node.cluster.company_port(each)]
    if not identities:
        host.noop("no service here has a port for applications")
    for each in identities:
        desired = [File(each.company_file, _content(), each.owner, each.owner, "600")]
        changed, shown = files.differing(desired, files.read(desired)), presented(node, each)
        if not (shown and reloads):
            yield from files.write(changed)
        elif changed or not _content().startswith(shown):
            yield from files.write_and_run(changed, reload_command(node.cluster, each))
            _wait_until_presented(node, each)


@operation("Remove former CAs of the company")
def clean_up(node: Node, secrets: Secrets) -> Commands:
    unused = [i.company_file for i in _identities(node) if not node.cluster.company_port(i)]
    if _left_out(node):
        host.noop("a host outside this run may still have the former certificate")
    elif not node.cluster.trusts_company:
        yield StringCommand("rm -f", *unused, SERVERS_FILE)
    else:
        if unused and files.read([], also=unused)["paths"] and not run.options().phases:
            yield StringCommand("rm -f", *unused)
        yield from _write_trust(node, secrets)


def presented(node: Node, identity: ServiceIdentity) -> str:
    """Return the certificate (PEM) on a service's port for applications; "" without an answer."""
    port = node.cluster.company_port(identity)
    handshakes = read(
        Handshakes,
        address=node.host.address,
        directory=identity.directory,
        ports={port: "postgres"},
    )
    pem = readable(handshakes, f"which certificate {identity.name} presents")[str(port)]
    return "" if pem == "none" else f"{pem}\n"


def _wait_until_presented(node: Node, identity: ServiceIdentity) -> None:
    wait_until(
        f"{identity.name} to present the company's certificate",
        lambda: _content().startswith(presented(node, identity)), SLOW_RELOAD_SECONDS,
        "Check the journal of this service there.", look=look_at(UNITS[identity.service]),
    )  # fmt: skip


def _identities(node: Node) -> list[ServiceIdentity]:
    identities = node.cluster.identities(node.host)
    return [each for each in identities if each.service in ("postgres", "pgbouncer")]


def trusted_by_clients(cluster: Cluster, secrets: Secrets, kept: str = "") -> str:
    """Return the CAs of all certificates that the ports of applications may present, as PEM."""
    texts = "".join([secrets.ca.certificate, cluster.other_ca, *roots(), kept])
    return "".join(dict.fromkeys(CERTIFICATE.findall(texts)))


def _write_trust(node: Node, secrets: Secrets, kept: str = "") -> Commands:
    content = trusted_by_clients(node.cluster, secrets, kept)
    reload = RELOAD_PGBOUNCER if node.is_haproxy else ""  # libpq reads it for each connection
    yield from files.update([File(SERVERS_FILE, content)], "it has the current CAs", reload)
