"""The CA, the certificates that it signs, and TLS connections with them."""

import base64
import re
import ssl
import subprocess
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from pgha.facts.tls import ServiceCertificates
from pgha.model.errors import ClusterError
from pgha.model.tls import (
    BACKDATED,
    CertificateAuthority,
    ServiceIdentity,
    days_left,
    new_ca,
    renewal_reason,
    require_same_time,
    sign,
    utc_now,
)
from pgha.operations.tls import certificates
from tests.support import harness
from tests.support.clusters import (
    CA,
    FIVE_HOSTS,
    KEY,
    OTHER_CA,
    REQUEST,
    SECRETS,
    certificate_request,
    cluster_with,
)
from tests.support.refusals import in_form

NOW = datetime(2027, 3, 1, 12, 0, tzinfo=UTC)
NODE1 = ServiceIdentity("postgres", "node1", ("node1", "localhost"), ("10.0.0.11", "127.0.0.1"))


def load(pem: str) -> x509.Certificate:
    return x509.load_pem_x509_certificate(pem.encode())


def pem_key(key: ec.EllipticCurvePrivateKey) -> str:
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    ).decode()


def signed(identity: ServiceIdentity = NODE1, *, request: str = REQUEST,
           by: CertificateAuthority = CA, days: int = 90, now: datetime = NOW) -> str:  # fmt: skip
    return sign(by, request, identity, days, now)


# --- the CA -------------------------------------------------------------------------------------


def test_the_ca_cannot_sign_other_cas() -> None:
    certificate = load(new_ca("shop", 3650, NOW).certificate)
    constraints = certificate.extensions.get_extension_for_class(x509.BasicConstraints)
    assert constraints.critical
    assert (constraints.value.ca, constraints.value.path_length) == (True, 0)
    usage = certificate.extensions.get_extension_for_class(x509.KeyUsage)
    assert usage.critical
    assert (usage.value.key_cert_sign, usage.value.crl_sign) == (True, True)
    assert not usage.value.digital_signature
    certificate.verify_directly_issued_by(certificate)


def test_the_ca_has_a_name_and_no_host_names() -> None:
    certificate = load(new_ca("shop", 3650, NOW).certificate)
    name = certificate.subject.rfc4514_string()
    assert re.fullmatch("CN=shop CA 2027-03-01 [0-9a-f]{8}", name)
    with pytest.raises(x509.ExtensionNotFound):
        certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)


def test_every_ca_has_its_own_key_name_and_serial_number() -> None:
    first, second = new_ca("shop", 3650, NOW), new_ca("shop", 3650, NOW)
    assert first.key != second.key
    assert load(first.certificate).serial_number != load(second.certificate).serial_number
    assert load(first.certificate).subject != load(second.certificate).subject


def test_the_lifetime_of_the_ca() -> None:
    certificate = load(new_ca("shop", 3650, NOW).certificate)
    assert certificate.not_valid_after_utc == NOW + timedelta(days=3650)
    assert certificate.not_valid_before_utc == NOW - BACKDATED


def test_no_repr_shows_a_key() -> None:
    body = CA.key.splitlines()[1]
    for value in (CA, SECRETS, SECRETS.ca, {"ca": CA}, [SECRETS]):
        assert body not in f"{value!r} {value}"
        assert "PRIVATE KEY" not in f"{value!r} {value}"


# --- signing ------------------------------------------------------------------------------------


def test_names_in_the_request_are_ignored() -> None:
    request = certificate_request(KEY, "root", "node2", "evil.example")
    certificate = load(signed(request=request))
    names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert names.get_values_for_type(x509.DNSName) == ["node1", "localhost"]
    assert names.get_values_for_type(x509.IPAddress) == [
        IPv4Address("10.0.0.11"),
        IPv4Address("127.0.0.1"),
    ]
    assert len(list(names)) == 4
    assert certificate.subject.rfc4514_string() == "OU=postgres@node1"
    assert certificate.public_key() == KEY.public_key()


def test_a_certificate_has_no_common_name() -> None:
    """etcd would take it for the name of a user."""
    assert load(signed()).subject.get_attributes_for_oid(NameOID.COMMON_NAME) == []


def test_a_certificate_is_valid_for_clients_and_servers() -> None:
    extensions = load(signed()).extensions
    usages = extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    assert set(usages) == {ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH}
    constraints = extensions.get_extension_for_class(x509.BasicConstraints)
    assert (constraints.critical, constraints.value.ca) == (True, False)
    usage = extensions.get_extension_for_class(x509.KeyUsage)
    assert (usage.critical, usage.value.digital_signature) == (True, True)
    assert not usage.value.key_cert_sign


def test_a_new_certificate_is_valid_on_a_host_with_a_slow_clock() -> None:
    certificate = load(signed())
    assert timedelta(minutes=59) < BACKDATED < timedelta(days=1)
    assert certificate.not_valid_before_utc == NOW - BACKDATED
    assert certificate.not_valid_after_utc == NOW + timedelta(days=90)


def test_every_certificate_has_its_own_serial_number() -> None:
    assert len({load(signed()).serial_number for _ in range(5)}) == 5


def _tampered(request: str) -> str:
    """Return a request with another name than the one that its key signed."""
    der = x509.load_pem_x509_csr(request.encode()).public_bytes(serialization.Encoding.DER)
    assert der.count(b"pgha") == 1
    body = base64.encodebytes(der.replace(b"pgha", b"root")).decode()
    return f"-----BEGIN CERTIFICATE REQUEST-----\n{body}-----END CERTIFICATE REQUEST-----\n"


BAD_REQUESTS = {
    "tampered": _tampered(REQUEST),
    "truncated": REQUEST[: len(REQUEST) // 2],
    "empty": "",
    "certificate": CA.certificate,
    "not_base64": "-----BEGIN CERTIFICATE REQUEST-----\n?\n",
}


@pytest.mark.parametrize("request_", BAD_REQUESTS.values(), ids=BAD_REQUESTS)
def test_sign_refuses_a_damaged_request(request_: str) -> None:
    with pytest.raises(ClusterError, match="request of postgres@node1 is damaged"):
        signed(request=request_)


def test_sign_refuses_an_rsa_key() -> None:
    key = rsa.generate_private_key(65537, 2048).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    with pytest.raises(ClusterError, match="not an elliptic curve key") as caught:
        signed(by=CertificateAuthority(key.decode(), CA.certificate))
    assert "PRIVATE" not in str(caught.value)


def test_no_certificate_expires_after_its_ca() -> None:
    short = new_ca("shop", 40, NOW)
    assert load(signed(by=short)).not_valid_after_utc == NOW + timedelta(days=40)
    assert load(signed(by=short, days=39)).not_valid_after_utc == NOW + timedelta(days=39)


def test_an_expired_ca_signs_nothing() -> None:
    short = new_ca("shop", 40, NOW)
    assert signed(by=short, now=NOW + timedelta(days=40, seconds=-1))
    with pytest.raises(ClusterError, match="the CA expired on 2027-04-10"):
        signed(by=short, now=NOW + timedelta(days=40))


def test_the_first_of_two_cas_signs() -> None:
    both = CertificateAuthority(CA.key + OTHER_CA.key, CA.certificate + OTHER_CA.certificate)
    load(signed(by=both)).verify_directly_issued_by(load(CA.certificate))
    assert renewal_reason(signed(by=both), REQUEST, both, NODE1, NOW) is None


# --- renewal ------------------------------------------------------------------------------------

# When a third of the lifetime is left: 90 days, and the hour that certificates are backdated.
DUE = NOW + timedelta(days=90) - (timedelta(days=90) + BACKDATED) / 3
OTHER_KEY = certificate_request(ec.generate_private_key(ec.SECP256R1()))
REASONS: dict[str, tuple[str, str, datetime, str | None]] = {
    "valid": (signed(), REQUEST, NOW, None),
    "not_due_yet": (signed(), REQUEST, DUE, None),
    "due": (signed(), REQUEST, DUE + timedelta(seconds=1), "expires on 2027-05-30"),
    "expired": (signed(), REQUEST, NOW + timedelta(days=91), "expires on 2027-05-30"),
    "issued_by_a_fast_clock": (
        signed(), REQUEST, NOW - timedelta(hours=3),
        f"not valid before {NOW - BACKDATED:%Y-%m-%d %H:%M} UTC",
    ),
    "missing": ("", REQUEST, NOW, "missing or unreadable"),
    "damaged": ("-----BEGIN CERTIFICATE-----\n?\n", REQUEST, NOW, "missing or unreadable"),
    "truncated": (signed()[:200], REQUEST, NOW, "missing or unreadable"),
    "without_names": (CA.certificate, REQUEST, NOW, "missing or unreadable"),
    "no_key": (signed(), "", NOW, "missing or unreadable"),
    "other_ca": (signed(by=OTHER_CA), REQUEST, NOW, "signed by another CA"),
    "other_ca_of_the_same_cluster": (
        signed(by=new_ca("shop", 3650, NOW)), REQUEST, NOW, "signed by another CA",
    ),
    "other_key": (signed(), OTHER_KEY, NOW, "belongs to another key"),
    "other_service": (
        signed(replace(NODE1, service="etcd")), REQUEST, NOW,
        "contains other names than the inventory",
    ),
    "other_address": (
        signed(replace(NODE1, addresses=("10.0.0.99", "127.0.0.1"))), REQUEST, NOW,
        "contains other names than the inventory",
    ),
    "additional_name": (
        signed(replace(NODE1, dns=(*NODE1.dns, "spare"))), REQUEST, NOW,
        "contains other names than the inventory",
    ),
    "missing_name": (
        signed(replace(NODE1, dns=("node1",))), REQUEST, NOW,
        "contains other names than the inventory",
    ),
}  # fmt: skip


@pytest.mark.parametrize(("pem", "request_", "now", "reason"), REASONS.values(), ids=REASONS)
def test_renewal_reason(pem: str, request_: str, now: datetime, reason: str | None) -> None:
    assert renewal_reason(pem, request_, CA, NODE1, now) == reason


@pytest.mark.parametrize(
    ("hours", "words"), [(3, "180 minutes ahead of"), (-3, "180 minutes behind")]
)
def test_clocks_must_agree(hours: float, words: str) -> None:
    require_same_time("node1", 60)
    with pytest.raises(ClusterError) as caught:
        require_same_time("node1", hours * 3600)
    assert words in in_form(caught.value).problem


@pytest.mark.parametrize("days", [2, 30, 90, 397, 825])
def test_a_new_certificate_is_not_renewed(days: int) -> None:
    assert renewal_reason(signed(days=days), REQUEST, CA, NODE1, NOW) is None


def test_a_certificate_that_expires_after_its_ca_is_renewed() -> None:
    short = new_ca("shop", 40, NOW)
    reissued = CertificateAuthority(short.key, _shorter(short, 39))
    assert renewal_reason(signed(by=short), REQUEST, short, NODE1, NOW) is None
    assert renewal_reason(signed(by=short), REQUEST, reissued, NODE1, NOW) == "expires after its CA"


def test_a_certificate_that_expires_with_its_ca_is_kept() -> None:
    short = new_ca("shop", 40, NOW)
    last = signed(by=short)
    for days in (0, 20, 35, 39):
        assert renewal_reason(last, REQUEST, short, NODE1, NOW + timedelta(days=days)) is None
    before = signed(by=short, days=39)
    assert (
        renewal_reason(before, REQUEST, short, NODE1, NOW + timedelta(days=35))
        == "expires on 2027-04-09"
    )


def _shorter(ca: CertificateAuthority, days: int) -> str:
    """Return another certificate for the key of a CA, valid for `days`."""
    current = load(ca.certificate)
    key = serialization.load_pem_private_key(ca.key.encode(), None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)
    builder = x509.CertificateBuilder(
        current.issuer, current.subject, current.public_key(), 1, NOW, NOW + timedelta(days=days)
    )
    return builder.sign(key, hashes.SHA384()).public_bytes(serialization.Encoding.PEM).decode()


def test_days_left() -> None:
    assert days_left(signed(), NOW) == 90
    assert days_left(signed(), NOW + timedelta(days=89, hours=12)) == 0.5
    assert days_left(signed(), NOW + timedelta(days=93)) == -3


@pytest.mark.parametrize("pem", ["", "-----BEGIN CERTIFICATE-----\n?\n", REQUEST])
def test_days_left_without_a_certificate(pem: str) -> None:
    with pytest.raises(ClusterError):
        days_left(pem, NOW)


def test_utc_now_has_a_time_zone() -> None:
    assert abs(utc_now() - datetime.now(UTC)) < timedelta(minutes=1)
    assert utc_now().utcoffset() == timedelta(0)


# --- TLS ----------------------------------------------------------------------------------------

Context = Callable[..., ssl.SSLContext]


@pytest.fixture
def context(tmp_path: Path) -> Context:
    """Return a function that creates one end of a connection."""

    def create(
        side: int,
        signer: CertificateAuthority | None,
        trusted: CertificateAuthority,
        identity: ServiceIdentity = NODE1,
        now: datetime | None = None,
    ) -> ssl.SSLContext:
        end = ssl.SSLContext(side)
        end.verify_mode = ssl.CERT_REQUIRED
        end.load_verify_locations(cadata=trusted.certificate)
        if signer:
            file = tmp_path / "identity.pem"
            pem = signed(identity, by=signer, now=now or utc_now())
            file.write_text(pem_key(KEY) + pem)
            end.load_cert_chain(file)
        return end

    return create


def shake_hands(server: ssl.SSLContext, client: ssl.SSLContext, name: str) -> tuple[Any, Any]:
    """Connect in memory; return the certificates that the server and the client received."""
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = [
        client.wrap_bio(to_client, to_server, server_hostname=name),
        server.wrap_bio(to_server, to_client, server_side=True),
    ]
    for _ in range(10):
        for end in ends:
            try:
                end.do_handshake()
            except ssl.SSLWantReadError:
                continue
    # In TLS 1.3, a client finishes before the server has verified its certificate.
    ends[1].write(b"welcome")
    assert ends[0].read(7) == b"welcome"
    return ends[1].getpeercert(), ends[0].getpeercert()


@pytest.mark.parametrize("name", ["node1", "localhost", "10.0.0.11", "127.0.0.1"])
def test_both_ends_verify_each_other(name: str, context: Context) -> None:
    server = context(ssl.PROTOCOL_TLS_SERVER, CA, CA)
    identity = ServiceIdentity("postgres", "node2", ("node2",), ("10.0.0.12",))
    client = context(ssl.PROTOCOL_TLS_CLIENT, CA, CA, identity)
    client_certificate, server_certificate = shake_hands(server, client, name)
    assert ("DNS", "node2") in client_certificate["subjectAltName"]
    assert ("DNS", "node1") in server_certificate["subjectAltName"]


@pytest.mark.parametrize("name", ["node2", "10.0.0.12", "postgres@node1"])
def test_a_client_refuses_a_server_with_another_name(name: str, context: Context) -> None:
    server = context(ssl.PROTOCOL_TLS_SERVER, CA, CA)
    client = context(ssl.PROTOCOL_TLS_CLIENT, CA, CA)
    with pytest.raises(ssl.SSLCertVerificationError, match="mismatch"):
        shake_hands(server, client, name)


@pytest.mark.parametrize(
    ("server_ca", "client_ca", "message"),
    [
        (OTHER_CA, CA, "certificate verify failed"),
        (CA, OTHER_CA, "certificate verify failed"),
        (CA, None, "peer did not return a certificate"),
    ],
    ids=["server", "client", "client_without_a_certificate"],
)
def test_a_certificate_of_another_ca_is_refused(
    server_ca: CertificateAuthority,
    client_ca: CertificateAuthority | None,
    message: str,
    context: Context,
) -> None:
    server = context(ssl.PROTOCOL_TLS_SERVER, server_ca, CA)
    client = context(ssl.PROTOCOL_TLS_CLIENT, client_ca, CA)
    with pytest.raises(ssl.SSLError, match=message):
        shake_hands(server, client, "node1")


def test_an_expired_certificate_is_refused(context: Context) -> None:
    past = utc_now() - timedelta(days=91)
    server = context(ssl.PROTOCOL_TLS_SERVER, CA, CA, now=past)
    client = context(ssl.PROTOCOL_TLS_CLIENT, CA, CA)
    with pytest.raises(ssl.SSLCertVerificationError, match="expired"):
        shake_hands(server, client, "node1")


def test_a_host_cannot_sign_certificates(context: Context, tmp_path: Path) -> None:
    host = CertificateAuthority(pem_key(KEY), signed(now=utc_now()))
    server = context(ssl.PROTOCOL_TLS_SERVER, host, CA)
    chain = pem_key(KEY) + signed(by=host, now=utc_now()) + host.certificate
    (tmp_path / "chain.pem").write_text(chain)
    server.load_cert_chain(tmp_path / "chain.pem")
    client = context(ssl.PROTOCOL_TLS_CLIENT, CA, CA)
    with pytest.raises(ssl.SSLCertVerificationError):
        shake_hands(server, client, "node1")


# --- hosts --------------------------------------------------------------------------------------


@pytest.mark.parametrize("host", FIVE_HOSTS)
def test_a_host_receives_certificates_and_no_key(host: str) -> None:
    case = {
        "host": host,
        "facts": {"FilesAndUnits": {"paths": "none"}, "ServiceCertificates": "key"},
    }
    outcome = harness.run(certificates.issue, case)
    cluster = cluster_with()
    identities = cluster.identities(cluster.host(host))
    assert outcome.files.keys() == {
        "/etc/pgha/ca.crt",
        *(identity.certificate for identity in identities),
    }
    assert outcome.files["/etc/pgha/ca.crt"] == CA.certificate
    for identity in identities:
        pem = outcome.files[identity.certificate]
        assert renewal_reason(pem, REQUEST, CA, identity, utc_now()) is None
        assert 357 < days_left(pem, utc_now()) <= 397
    sent = "".join([*map(str, outcome.commands), *map(harness.stdin, outcome.commands)])
    assert "PRIVATE KEY" not in sent
    assert CA.key.splitlines()[1] not in sent


def test_certificates_of_a_cluster_expire_over_several_weeks() -> None:
    cluster = cluster_with()
    identities = [identity for host in cluster.hosts for identity in cluster.identities(host)]
    days = {certificates._lifetime_days(cluster, identity) for identity in identities}
    assert len(days) > len(identities) // 2
    assert max(days) - min(days) > 14


def test_certificates_contain_the_names_that_clients_connect_to() -> None:
    cluster = cluster_with()
    etcd, postgres = cluster.identities(cluster.host("node2"))
    assert (etcd.owner, etcd.dns, etcd.addresses) == (
        "etcd", ("node2", "localhost", "etcd-peer.pgha.invalid"), ("10.0.0.12", "127.0.0.1"),
    )  # fmt: skip
    assert (postgres.owner, postgres.dns, postgres.addresses) == (
        "postgres", ("node2", "localhost", "haproxy"), ("10.0.0.12", "127.0.0.1", "10.0.0.31"),
    )  # fmt: skip
    (pgbouncer,) = cluster.identities(cluster.host("haproxy"))
    assert (pgbouncer.owner, pgbouncer.dns, pgbouncer.addresses) == (
        "pgbouncer", ("haproxy", "localhost"), ("10.0.0.31", "127.0.0.1"),
    )  # fmt: skip
    assert cluster.identities(cluster.host("pgbackrest")) == ()


def test_the_fact_reads_keys_and_certificates(tmp_path: Path) -> None:
    key = tmp_path / "tls.key"
    subprocess.run(
        ["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-out", key], check=True, capture_output=True,
    )  # fmt: skip
    key.chmod(0o600)
    files = _fact(tmp_path)
    owner = subprocess.run(["id", "-un"], capture_output=True, text=True).stdout.strip()
    assert files["access"] == f"600 {owner}"
    pem = signed(request=files["request"])
    (tmp_path / "tls.crt").write_text(pem)
    assert _fact(tmp_path)["certificate"] == pem
    assert renewal_reason(pem, _fact(tmp_path)["request"], CA, NODE1, NOW) is None


def test_a_damaged_key_counts_as_missing(tmp_path: Path) -> None:
    (tmp_path / "tls.key").write_text("-----BEGIN PRIVATE KEY-----\n?\n")
    assert _fact(tmp_path)["request"] == ""


def _fact(directory: Path) -> Any:
    fact = ServiceCertificates()
    command = fact.command(directories=[str(directory)]).get_raw_value()
    done = subprocess.run(["sh", "-c", command], capture_output=True, text=True, check=True)
    return fact.process(done.stdout.splitlines())[str(directory)]
