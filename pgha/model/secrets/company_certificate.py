"""The company's certificate for clients: read it, and refuse one that clients would reject."""

import ssl
import warnings
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import TypeVar

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

from pgha.model.errors import ClusterError
from pgha.model.text import printable, some

E = TypeVar("E", bound=x509.ExtensionType)
PEM = serialization.Encoding.PEM
RSA_BITS = 2048  # OpenSSL refuses fewer on the supported systems
ASK = "Request another certificate from your CA."
CONVERT = "Convert DER with `openssl {} -inform der`, and PFX with `openssl pkcs12 -noenc`."


@dataclass(frozen=True)
class Chain:
    """The server's certificate, then each issuer up to the root."""

    path: Path
    certificates: tuple[x509.Certificate, ...]

    @property
    def server(self) -> str:
        return self.certificates[0].public_bytes(PEM).decode()

    @property
    def root(self) -> str:
        return self.certificates[-1].public_bytes(PEM).decode()

    @property
    def end(self) -> datetime:
        """Return when the first of them expires."""
        return min(each.not_valid_after_utc for each in self.certificates)


def read_chain(path: Path) -> Chain:
    """Return the chain of a file in any order (ClusterError). A public root may be missing."""
    try:
        given = x509.load_pem_x509_certificates(_read(path, "tls_certificate_file"))
    except ValueError:
        raise ClusterError(
            f"{path} contains no certificate in the PEM format", CONVERT.format("x509")
        ) from None
    chain = [*{each for each in given if not _is_ca(each)}] or given
    if len(chain) > 1:
        raise ClusterError(
            f"{path} does not contain exactly one certificate of a server",
            "Put that certificate and those of its CAs into the file.",
        )
    while chain[-1].issuer != chain[-1].subject:
        last, unused = chain[-1], [each for each in given if each not in chain]
        issuer = _issuer(last, unused) or _issuer(last, _public_roots())
        if issuer is None:
            raise ClusterError(
                f"the chain in {path} lacks the CA {printable(last.issuer.rfc4514_string())}",
                "Append its certificate. The hosts need the whole chain, up to the root.",
            )
        chain.append(issuer)
    return Chain(path, tuple(chain))


def with_key(chain: Chain, path: Path) -> str:
    """Return what a server needs, as PEM; raises ClusterError for a key that does not fit."""
    try:
        key = serialization.load_pem_private_key(_read(path, "tls_key_file"), None)
    except TypeError:
        raise ClusterError(
            f"the key in {path} has a passphrase", "Remove it with `openssl pkey`."
        ) from None
    except (ValueError, UnsupportedAlgorithm):
        raise ClusterError(
            f"{path} contains no private key in the PEM format", CONVERT.format("pkey")
        ) from None
    server, *issuers = chain.certificates
    if key.public_key() != server.public_key():
        raise ClusterError(
            f"the key in {path} does not belong to the certificate in {chain.path}",
            "Use the key with which this certificate was requested.",
        )
    parts = [each.public_bytes(PEM) for each in (server, *issuers[:-1])]
    plain = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return b"".join([*parts, plain]).decode()


def check(chain: Chain, names: Sequence[str], now: datetime) -> None:
    """Raise ClusterError if a client that connects to one of the names would reject the chain."""
    for depth, each in enumerate(chain.certificates):
        if problem := _problem(each, depth, now):
            subject = printable(each.subject.rfc4514_string())
            raise ClusterError(f"the certificate {subject} of {chain.path} {problem}", ASK)
    alternatives = _extension(chain.certificates[0], x509.SubjectAlternativeName) or ()
    covered = [str(each.value).lower() for each in alternatives]
    for name in names:
        if name not in covered and f"*.{name.partition('.')[2]}" not in covered:
            raise ClusterError(
                f"the certificate in {chain.path} is not valid for {name}",
                f"It has the names {some(covered)}. Set tls_client_names to those that clients use."
                if covered
                else f"It has no subject alternative names. {ASK}",
            )


def _problem(certificate: x509.Certificate, depth: int, now: datetime) -> str:
    """Return what is wrong with one certificate, or "". That of the server has depth 0."""
    begin, end = certificate.not_valid_before_utc, certificate.not_valid_after_utc
    key, digest = certificate.public_key(), certificate.signature_hash_algorithm
    usages = _extension(certificate, x509.ExtendedKeyUsage)
    constraints = _extension(certificate, x509.BasicConstraints)
    if end <= now:
        return f"expired on {end:%Y-%m-%d}"
    if begin > now:
        return f"is not valid before {begin:%Y-%m-%d %H:%M} UTC"
    if isinstance(key, rsa.RSAPublicKey) and key.key_size < RSA_BITS:
        return f"has a key of {key.key_size} bits, less than {RSA_BITS}"
    if usages and ExtendedKeyUsageOID.SERVER_AUTH not in usages:
        return "is not for servers: it lacks the extended key usage serverAuth"
    if constraints and constraints.path_length is not None and depth - 1 > constraints.path_length:
        return "has more intermediate CAs below it than its path length allows"
    if depth == 0 and digest is None:
        return "is signed with EdDSA, with which PostgreSQL's channel binding fails"
    return ""


def _read(path: Path, setting: str) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise ClusterError(
            f"could not read {path}: {error.strerror}",
            f"Correct {setting}. It is relative to the inventory.",
        ) from None


def _extension(certificate: x509.Certificate, kind: type[E]) -> E | None:
    try:
        return certificate.extensions.get_extension_for_class(kind).value
    except x509.ExtensionNotFound:
        return None


def _is_ca(certificate: x509.Certificate) -> bool:
    constraints = _extension(certificate, x509.BasicConstraints)
    return constraints is not None and constraints.ca


def _issuer(
    certificate: x509.Certificate, candidates: Sequence[x509.Certificate]
) -> x509.Certificate | None:
    """Return the CA that has signed a certificate. A bundle may also have expired ones."""
    for each in sorted(candidates, key=lambda each: each.not_valid_after_utc, reverse=True):
        try:
            certificate.verify_directly_issued_by(each)
        except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
            continue
        return each
    return None


def _public_roots() -> list[x509.Certificate]:
    """Return the CAs that this machine trusts."""
    roots = ssl.create_default_context().get_ca_certs(binary_form=True)
    with warnings.catch_warnings(action="ignore"):  # some old ones have the serial number 0
        return [x509.load_der_x509_certificate(root) for root in roots]
