"""TLS: the cluster's CA, and the certificates that identify its services.

Private keys never leave the host that uses them. A host sends a certificate request, and the CA
signs the names and addresses that the inventory gives this host, whatever the request contains.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from ipaddress import IPv4Address

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from pgha.model.errors import ClusterError
from pgha.model.tasks import command

DIRECTORY = "/etc/pgha"
CA_FILE = f"{DIRECTORY}/ca.crt"
# With a second site: the CAs of both, for the connections that can lead to either one.
SITES_FILE = f"{DIRECTORY}/sites.crt"
# With the company's certificate: also its root, for connections to PostgreSQL and PgBouncer only.
SERVERS_FILE = f"{DIRECTORY}/servers.crt"
# Queries the REST API of a Patroni member, and verifies the member's certificate. /etc/environment
# may name a proxy, which is for the internet only.
PATRONI_CURL = f"curl --silent --fail --noproxy '*' --max-time 5 --cacert {CA_FILE}"
# A host whose clock is slow would reject a new certificate as not yet valid.
BACKDATED = timedelta(hours=1)
# Certificates allow for more, but logs and points in time for a recovery would not match.
MAX_CLOCK_DIFFERENCE = timedelta(minutes=5)
# ub-common-name in RFC 5280, appendix A.
COMMON_NAME_LIMIT = 64
# Only the certificates of etcd members have this name. It is never resolved (RFC 6761).
ETCD_PEER_NAME = "etcd-peer.pgha.invalid"
NEW_CA_HINT = 'See "The CA has expired, or its key is lost" in docs/secrets.md.'

# --- identities -------------------------------------------------------------------------------


@dataclass(frozen=True)
class ServiceIdentity:
    """A service on a host, the names in its certificate, and the files of its key and certificate.

    + service: "etcd", "postgres" (Patroni uses the same), "pgbackrest", "pgbouncer" or "prometheus"
      (exporters, and HAProxy's metrics)
    + dns, addresses: what other hosts and clients connect to
    """

    service: str
    host: str
    dns: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()

    @property
    def owner(self) -> str:
        """The user that the service runs as."""
        return "postgres" if self.service == "pgbackrest" else self.service

    @property
    def directory(self) -> str:
        return f"{DIRECTORY}/{self.service}"

    @property
    def key(self) -> str:
        return f"{self.directory}/tls.key"

    @property
    def certificate(self) -> str:
        return f"{self.directory}/tls.crt"

    @property
    def company_file(self) -> str:
        """The company's certificate with its chain and key, so that one rename replaces all."""
        return f"{self.directory}/company.pem"

    @property
    def name(self) -> str:
        return f"{self.service}@{self.host}"

    @property
    def subject(self) -> x509.Name:
        """The name as an organizational unit, or as a common name for pgBackRest.

        etcd would take a common name for the name of an etcd user, and rejects clients that have
        one and use its HTTP gateway, as Patroni does. pgBackRest identifies its clients by their
        common names.
        """
        is_common = self.service == "pgbackrest"
        kind = NameOID.COMMON_NAME if is_common else NameOID.ORGANIZATIONAL_UNIT_NAME
        return x509.Name([x509.NameAttribute(kind, self.name)])

    @property
    def alternative_names(self) -> x509.SubjectAlternativeName:
        names: list[x509.GeneralName] = [x509.DNSName(name) for name in self.dns]
        names += [x509.IPAddress(IPv4Address(address)) for address in self.addresses]
        return x509.SubjectAlternativeName(names)


# --- the CA -----------------------------------------------------------------------------------


@dataclass(frozen=True)
class CertificateAuthority:
    """The CA's private key and its certificate, as PEM.

    During a rotation there are several; the first one signs. See pgha.model.secrets.ca_rotation.
    """

    key: str
    certificate: str

    def __repr__(self) -> str:
        return "CertificateAuthority(*MASKED*)"


def new_ca(cluster: str, days: int, now: datetime) -> CertificateAuthority:
    """Return a new CA, which can sign certificates of services but no other CAs."""
    # Every health check verifies a signature of the CA, which takes ten times as long with P-384.
    key = ec.generate_private_key(ec.SECP256R1())
    # etcd and openssl distinguish CAs by name, so two CAs of the same day need different ones.
    identifier = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    common_name = f"{cluster} CA {now:%Y-%m-%d} {identifier.digest.hex()[:8]}"
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])
    certificate = (
        _builder(name, name, key.public_key(), now, now + timedelta(days=days))
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_usage(key_cert_sign=True, crl_sign=True), critical=True)
        .add_extension(identifier, critical=False)
        .sign(key, hashes.SHA256())
    )
    private = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return CertificateAuthority(private.decode(), _pem(certificate))


def sign(
    ca: CertificateAuthority, request: str, identity: ServiceIdentity, days: int, now: datetime
) -> str:
    """Return a certificate (PEM) for the key of a host's request; raises ClusterError.

    It is valid for `days`, but not longer than the CA. It serves for both ends of a connection,
    since members connect to each other.
    """
    try:
        csr = x509.load_pem_x509_csr(request.encode())
        is_valid = csr.is_signature_valid  # the host has the private key
    except (ValueError, InvalidSignature):
        is_valid = False
    if not is_valid:
        raise ClusterError(
            f"the certificate request of {identity.name} is damaged", "Run the deploy again."
        )
    key = serialization.load_pem_private_key(ca.key.encode(), None)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise ClusterError("the CA's key is not an elliptic curve key", NEW_CA_HINT)
    issuer = x509.load_pem_x509_certificate(ca.certificate.encode())
    ca_end = issuer.not_valid_after_utc
    if ca_end <= now:
        raise ClusterError(f"the CA expired on {ca_end:%Y-%m-%d}", NEW_CA_HINT)
    end = min(now + timedelta(days=days), ca_end)
    usages = [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
    certificate = (
        _builder(identity.subject, issuer.subject, csr.public_key(), now, end)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_usage(digital_signature=True), critical=True)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        .add_extension(identity.alternative_names, critical=False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key()), critical=False
        )
        .sign(key, hashes.SHA256())
    )
    return _pem(certificate)


def client_certificate(
    ca: CertificateAuthority, role: str, days: int, now: datetime
) -> tuple[str, str]:
    """Return a new private key and a certificate (PEM) with which a role logs in to PostgreSQL."""
    if role == "root" or role.startswith("pgbackrest@"):
        raise ClusterError(
            f"cannot create a certificate for {role}: etcd or pgBackRest would accept it, too",
            "Use a role with another name, or let this one log in with a password.",
        )
    signer = serialization.load_pem_private_key(ca.key.encode(), None)
    if not isinstance(signer, ec.EllipticCurvePrivateKey):
        raise ClusterError("the CA's key is not an elliptic curve key", NEW_CA_HINT)
    issuer = x509.load_pem_x509_certificate(ca.certificate.encode())
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, role)])
    end = min(now + timedelta(days=days), issuer.not_valid_after_utc)
    certificate = (
        _builder(subject, issuer.subject, key.public_key(), now, end)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH]), critical=False)
        # With Python 3.13, Patroni refuses a certificate without this extension.
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), critical=False
        )
        .sign(signer, hashes.SHA256())
    )
    private = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return private.decode(), _pem(certificate)


def _builder(
    subject: x509.Name, issuer: x509.Name, key: CertificatePublicKeyTypes, now: datetime,
    end: datetime,
) -> x509.CertificateBuilder:  # fmt: skip
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - BACKDATED)
        .not_valid_after(end)
    )


def _usage(**allowed: bool) -> x509.KeyUsage:
    names = (
        "digital_signature", "content_commitment", "key_encipherment", "data_encipherment",
        "key_agreement", "key_cert_sign", "crl_sign", "encipher_only", "decipher_only",
    )  # fmt: skip
    return x509.KeyUsage(**{name: allowed.get(name, False) for name in names})


def _pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(serialization.Encoding.PEM).decode()


# --- existing certificates --------------------------------------------------------------------


def renewal_reason(
    certificate: str, request: str, ca: CertificateAuthority, identity: ServiceIdentity,
    now: datetime,
) -> str | None:  # fmt: skip
    """Return why a certificate has to be replaced, or None; the arguments are those of `mismatch`.

    A certificate is renewed in the last third of its lifetime, as ACME clients do. One that expires
    together with the CA is kept, because a new one would expire on the same day.
    """
    if reason := mismatch(certificate, request, ca, identity, now):
        return reason
    current = x509.load_pem_x509_certificate(certificate.encode())
    begin, end = current.not_valid_before_utc, current.not_valid_after_utc
    ca_end = x509.load_pem_x509_certificate(ca.certificate.encode()).not_valid_after_utc
    is_due = end - now < (end - begin) / 3 and end < ca_end
    return f"expires on {end:%Y-%m-%d}" if is_due else None


def mismatch(
    certificate: str, request: str, ca: CertificateAuthority, identity: ServiceIdentity,
    now: datetime,
) -> str | None:  # fmt: skip
    """Return what is wrong with a certificate, or None; it may have expired.

    + certificate: PEM; "" if there is none
    + request: a request for the key that is on the host now
    + ca, identity: the expected issuer and names
    """
    try:
        current = x509.load_pem_x509_certificate(certificate.encode())
        csr = x509.load_pem_x509_csr(request.encode())
        issuer = x509.load_pem_x509_certificate(ca.certificate.encode())
        names = current.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except (ValueError, x509.ExtensionNotFound):
        return "missing or unreadable"
    try:
        current.verify_directly_issued_by(issuer)
    except (ValueError, TypeError, InvalidSignature):
        return "signed by another CA"
    if current.public_key() != csr.public_key():
        return "belongs to another key"
    if (current.subject, names) != (identity.subject, identity.alternative_names):
        return "contains other names than the inventory"
    if (begin := current.not_valid_before_utc) > now:  # the clock was wrong when it was issued
        return f"not valid before {begin:%Y-%m-%d %H:%M} UTC"
    if current.not_valid_after_utc > issuer.not_valid_after_utc:
        return "expires after its CA"
    return None


def require_same_time(host: str, ahead: float) -> None:
    """Raise ClusterError if a host's clock differs too much from that of this machine.

    + ahead: how many seconds the host's clock is ahead
    """
    if abs(ahead) > MAX_CLOCK_DIFFERENCE.total_seconds():
        difference = f"{abs(ahead) / 60:.0f} minutes {'ahead of' if ahead > 0 else 'behind'}"
        raise ClusterError(
            f"the clock of {host} is {difference} that of this machine",
            "Correct the wrong one: `timedatectl` shows whether a clock is synchronized. Hosts"
            " reject certificates that are not valid yet.",
        )


def days_left(certificate: str, now: datetime) -> float:
    """Return how many days a certificate (PEM) is still valid; negative if it has expired."""
    return (end_of(certificate) - now) / timedelta(days=1)


def end_of(certificate: str) -> datetime:
    try:
        return x509.load_pem_x509_certificate(certificate.encode()).not_valid_after_utc
    except ValueError:
        raise ClusterError(
            "there is no certificate", f"Run {command('deploy')} to create it."
        ) from None


def utc_now() -> datetime:
    return datetime.now(UTC)
