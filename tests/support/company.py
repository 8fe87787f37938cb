"""A company's CA with an intermediate one, and the certificates that it issues."""

from datetime import timedelta
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from pgha.model.tls import utc_now

NAME = "db.example.com"
PEM = serialization.Encoding.PEM


class Issued(NamedTuple):
    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey

    @property
    def pem(self) -> str:
        return self.certificate.public_bytes(PEM).decode()

    def key_pem(self, passphrase: bytes = b"") -> str:
        plain = serialization.NoEncryption()
        encryption = serialization.BestAvailableEncryption(passphrase) if passphrase else plain
        return self.key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, encryption).decode()


def issue(
    name: str, by: Issued | None, *extensions: x509.ExtensionType, days: tuple[int, int] = (-1, 90)
) -> Issued:
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    begin, end = (utc_now().replace(tzinfo=None) + timedelta(days=each) for each in days)
    issuer = by.certificate.subject if by else subject
    serial = x509.random_serial_number()
    builder = x509.CertificateBuilder(issuer, subject, key.public_key(), serial, begin, end)
    for extension in extensions:
        builder = builder.add_extension(extension, critical=False)
    return Issued(builder.sign(by.key if by else key, hashes.SHA256()), key)


class Company:
    def __init__(self, name: str) -> None:
        self.root = issue(f"{name} root", None, x509.BasicConstraints(True, None))
        self.issuing = issue(f"{name} issuing", self.root, x509.BasicConstraints(True, 0))

    def server(
        self, *extensions: x509.ExtensionType, name: str = NAME, days: tuple[int, int] = (-1, 60)
    ) -> Issued:
        names = x509.SubjectAlternativeName([x509.DNSName(name)])
        return issue(name, self.issuing, names, *extensions, days=days)

    def write(self, folder: Path, server: Issued) -> None:
        """Write db.crt and db.key for the cluster, and root.crt for its clients."""
        (folder / "db.crt").write_text(server.pem + self.issuing.pem + self.root.pem)
        (folder / "db.key").write_text(server.key_pem())
        (folder / "root.crt").write_text(self.root.pem)
