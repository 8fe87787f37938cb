"""The CA and the certificates of all services are valid, and the services use them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from math import inf

from pgha.facts.tls import CertificateFiles, ServiceCertificates, TrustedCertificates
from pgha.model.cluster import Cluster, Node
from pgha.model.errors import ClusterError
from pgha.model.secrets import Secrets, ca_rotation
from pgha.model.secrets.ca_rotation import Stage
from pgha.model.tasks import command
from pgha.model.text import count, some
from pgha.model.tls import (
    CA_FILE,
    CertificateAuthority,
    ServiceIdentity,
    days_left,
    end_of,
    mismatch,
    utc_now,
)
from pgha.operations.checks.result import NOTHING, CheckResult, result
from pgha.operations.tls import company
from pgha.operations.tls.certificates import stale_ports
from pgha.operations.util.reading import read

# In its last tls_certificate_days a CA signs shorter and shorter certificates. The same time again
# is for giving the next CA to every client.
LIFETIMES_BEFORE_ROTATION = 2
# Every deploy of the last months would have renewed such a certificate.
WARNING_DAYS = 30


def collect_ca(_: Node, secrets: Secrets) -> tuple[CertificateAuthority, datetime]:
    return secrets.ca, utc_now()


def ca(cluster: Cluster, current_ca: CertificateAuthority, now: datetime) -> CheckResult:
    """The CA can sign certificates for long enough, and no rotation is unfinished.

    It warns if the CA expires in less than twice `tls_certificate_days`.
    Do: See "Rotate the CA" in docs/secrets.md.
    """
    try:
        ca_rotation.check(current_ca, now)
    except ClusterError as error:
        return CheckResult("failed", error.problem, error.hint)
    days, stage = days_left(current_ca.certificate, now), ca_rotation.stage(current_ca)
    evidence = f"expires in {days:.0f} days"
    if stage is Stage.PREPARED:
        evidence += "; the next CA is trusted but does not sign yet"
        hint = f"When every client has the new CA file, run `{command('rotate ca', ca='replace')}`."
        return CheckResult("warning", evidence, hint)
    if stage is Stage.REPLACED:
        evidence += "; the previous CA is still trusted"
        return CheckResult(
            "warning", evidence, f"Run `{command('rotate ca', ca='replace')}` again."
        )
    if days < LIFETIMES_BEFORE_ROTATION * cluster.tls.certificate_days:
        hint = f"Start its rotation with `{command('rotate ca', ca='prepare')}`."
        return CheckResult("warning", evidence, hint)
    return CheckResult("ok", evidence)


@dataclass
class HostCertificates:
    """What a host has.

    + days_left: by certificate; -inf for one that could not be read
    """

    days_left: dict[str, float] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)


def collect_certificates(node: Node, secrets: Secrets) -> HostCertificates:
    """Return how long this host's certificates are valid, and what is wrong with them."""
    state = HostCertificates()
    trusted = read(TrustedCertificates)
    if trusted is None:
        state.problems.append(f"could not read {CA_FILE}")
    elif trusted != secrets.ca.certificate:
        state.problems.append(f"{CA_FILE} does not contain the CA of the secrets file")
    for identity in node.cluster.identities(node.host):
        _add(state, node, identity, secrets)
    return state


def _add(state: HostCertificates, node: Node, identity: ServiceIdentity, secrets: Secrets) -> None:
    name, directory = identity.name, identity.directory
    directories = [each.directory for each in node.cluster.identities(node.host)]
    files = read(ServiceCertificates, directories=directories) or {}
    shown = files.get(directory) or CertificateFiles(request="", certificate="", access="")
    now = utc_now()
    try:
        state.days_left[name] = days_left(shown["certificate"], now)
    except ClusterError:
        state.days_left[name] = -inf
    if why := mismatch(shown["certificate"], shown["request"], secrets.ca, identity, now):
        state.problems.append(f"certificate of {name}: {why}")
    try:
        ports = stale_ports(node, identity)
    except ClusterError:
        state.problems.append(f"could not read which certificate {name} presents")
    else:
        state.problems += [f"port {port} presents an old certificate" for port in ports]


def certificates(cluster: Cluster, hosts: Mapping[str, HostCertificates]) -> CheckResult | None:
    """Every certificate is valid, is presented by its service, and is not due for renewal.

    It warns 30 days before the first one expires, or a third of `tls_certificate_days` if that is
    less.
    Do: See "Renew certificates" in docs/secrets.md.
    """
    if not hosts:
        return None
    every = {name: days for state in hosts.values() for name, days in state.days_left.items()}
    problems = [f"{name}: {problem}" for name, state in hosts.items() for problem in state.problems]
    problems += [f"the certificate of {n} has expired" for n, d in every.items() if -inf < d <= 0]
    if not (every or problems):
        return CheckResult("skipped", "no service in this run has a certificate")
    name, days = min(every.items(), key=lambda item: item[1], default=("", inf))
    evidence = f"{len(every)} certificates, the first expires in {days:.0f} days ({name})"
    hint = f"{command('deploy')} renews what is due; {command('rotate certificates')} renews all."
    if not problems and days < min(WARNING_DAYS, cluster.tls.certificate_days / 3):
        return CheckResult("warning", evidence, hint)
    return result(evidence, problems, hint)


def collect_company(node: Node, _: Secrets) -> object:
    """Return the certificates on this host's ports for applications."""
    identities = filter(node.cluster.company_port, node.cluster.identities(node.host))
    try:
        return [*filter(None, (company.presented(node, each) for each in identities))] or NOTHING
    except ClusterError:
        # The check "hosts" reports this error.
        return NOTHING


def company_certificate(_: Cluster, hosts: Mapping[str, Sequence[str]]) -> CheckResult | None:
    """PostgreSQL and PgBouncer present the certificate in `tls_certificate_file`.

    It warns 30 days before a certificate of the chain expires.
    Do: See "Your company's certificate" in docs/secrets.md.
    """
    try:
        chain = company.chain() if hosts else None
    except ClusterError as error:
        return CheckResult("warning", error.problem, error.hint)
    if chain is None:
        return None
    end = min(chain.end, *(end_of(each) for shown in hosts.values() for each in shown))
    hint = f"Put a new certificate into {chain.path}, and deploy. Replicas verify it, too."
    if end <= utc_now():
        return CheckResult("failed", f"expired on {end:%Y-%m-%d}", hint)
    if others := [name for name, shown in hosts.items() if {*shown} != {chain.server}]:
        problem = f"{chain.path} is not the certificate on {some(others)}"
        return CheckResult("warning", problem, f"Run `{command('deploy')}`.")
    days = (end - utc_now()).days
    evidence = f"expires in {count(days, 'day')}"
    return (
        CheckResult("warning", evidence, hint)
        if days < WARNING_DAYS
        else CheckResult("ok", evidence)
    )
