"""Rotate the CA in steps, so that all hosts accept each other's certificates at any time.

The secrets file shows how far a rotation is, so every copy of it is consistent:

    ca_certificate      ca_key                stage
    the CA              its key               settled: no rotation is under way
    current, next       a key for each        prepared: hosts trust both, the current CA signs
    next, previous      the next CA's key     replaced: hosts trust both, the next CA signs

The hosts' /etc/pgha/ca.crt has the same content as ca_certificate. A host refuses a certificate
whose CA it does not trust. Therefore the next CA signs only after all hosts trust it, and the
previous CA is removed only after no host presents its certificates. The order never changes.
"""

import re
from collections.abc import Callable
from datetime import datetime
from enum import Enum
from typing import Literal

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import serialization

from pgha.model.errors import ClusterError
from pgha.model.tasks import command
from pgha.model.tls import CA_FILE, NEW_CA_HINT, CertificateAuthority

PEM = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----\n.+?\n-----END \1-----", re.DOTALL)
ROTATION_HINT = 'See "Rotate the CA" in docs/secrets.md.'


Action = Literal["prepare", "replace"]


class Stage(Enum):
    """How far a rotation is, and what the step to this stage changes."""

    PREPARED = "hosts also trust a new CA, which does not sign yet"
    REPLACED = "the new CA signs all certificates"
    SETTLED = "hosts no longer trust the previous CA"


def stage(ca: CertificateAuthority) -> Stage:
    """Return how far the rotation is; raises ClusterError if the secrets match no stage."""
    certificates, keys = len(_blocks(ca.certificate)), len(_blocks(ca.key))
    stages = {(1, 1): Stage.SETTLED, (2, 2): Stage.PREPARED, (2, 1): Stage.REPLACED}
    if (certificates, keys) not in stages:
        raise ClusterError(
            f"ca_certificate contains {certificates} certificates, and ca_key {keys} keys",
            ROTATION_HINT,
        )
    return stages[certificates, keys]


def check(ca: CertificateAuthority, now: datetime) -> None:
    """Raise ClusterError if hosts would not accept the certificates that the CA signs."""
    stage(ca)
    try:
        certificates = _certificates(ca.certificate)
        keys = [
            serialization.load_pem_private_key(pem.encode(), None).public_key()
            for pem in _blocks(ca.key)
        ]
    except (ValueError, TypeError):
        raise ClusterError("ca_certificate or ca_key is damaged", ROTATION_HINT) from None
    for certificate, key in zip(certificates, keys, strict=False):  # the previous CA has no key
        if certificate.public_key() != key:
            raise ClusterError(
                "ca_key does not belong to ca_certificate",
                "Put the keys in the same order as the certificates.",
            )
        if (end := certificate.not_valid_after_utc) <= now:
            raise ClusterError(f"the CA expired on {end:%Y-%m-%d}", NEW_CA_HINT)


def prepared(ca: CertificateAuthority, next_ca: CertificateAuthority) -> CertificateAuthority:
    """Return both CAs; the current one still signs."""
    return CertificateAuthority(
        _joined(ca.key, next_ca.key), _joined(ca.certificate, next_ca.certificate)
    )


def replaced(ca: CertificateAuthority) -> CertificateAuthority:
    """Return both CAs after `prepared`; the next one signs, and the other key is dropped."""
    current, following = _blocks(ca.certificate)
    _, following_key, *_ = _blocks(ca.key)
    return CertificateAuthority(_joined(following_key), _joined(following, current))


def settled(ca: CertificateAuthority) -> CertificateAuthority:
    """Return only the CA that signs."""
    return CertificateAuthority(_joined(_blocks(ca.key)[0]), _joined(_blocks(ca.certificate)[0]))


def steps(
    ca: CertificateAuthority, action: Action, create_ca: Callable[[], CertificateAuthority]
) -> list[CertificateAuthority]:
    """Return the CAs that `action` deploys one after the other.

    The first one is what the secrets contain already: an interrupted run may not have deployed it
    to all hosts.
    """
    current = stage(ca)
    if action == "prepare":
        if current is Stage.REPLACED:
            raise ClusterError(
                "cannot prepare a new CA: the last rotation is not finished",
                f"Finish it with {command('rotate ca', ca='replace')}.",
            )
        return [ca if current is Stage.PREPARED else prepared(ca, create_ca())]
    if current is Stage.PREPARED:
        return [ca, *steps(replaced(ca), action, create_ca)]
    return [ca, settled(ca)] if current is Stage.REPLACED else [ca]


def needs_every_host(ca: CertificateAuthority, following: CertificateAuthority) -> bool:
    """Return whether `following` may be deployed only after every host uses `ca`.

    Otherwise, some hosts would not trust the CA that signs yet, or others would still present
    certificates of the one that is removed. Only an additional CA cannot break a connection.
    """
    return ca != following and stage(ca) is not Stage.SETTLED


def next_step(before: Stage, now: Stage, may_write: bool) -> str:
    """Return what the user has to do after a run.

    + before, now: the stage before and after the run
    + may_write: the run could write the secrets, because they are in a file
    """
    if now is Stage.PREPARED:
        change = (
            "Then run:"
            if may_write
            else "Then change what secrets_command prints: move the second certificate of\n"
            "ca_certificate to the front, and remove the first key from ca_key. Then run:"
        )
        return (
            "All hosts trust both CAs, and the current one still signs. Before you continue, copy\n"
            f"{CA_FILE} from any host to every client that verifies certificates.\n"
            f"{change}\n\n    {_step('replace')}\n"
        )
    if now is Stage.REPLACED:
        return (
            "The new CA has signed all certificates. Remove the second certificate of\n"
            "ca_certificate from what secrets_command prints. Then run:\n\n"
            f"    {_step('replace')}\n"
        )
    if before is Stage.SETTLED:
        return (
            "No new CA was prepared, so the current one stays. To start a rotation, run:\n\n"
            f"    {_step('prepare')}\n"
        )
    return (
        "The new CA has signed all certificates, and hosts no longer trust the previous one. You\n"
        "can remove the previous CA from your clients.\n"
        "Make a new copy of the secrets: older copies no longer match the cluster.\n"
    )


def creator(ca: CertificateAuthority) -> str:
    """Return the name of the cluster that has created a CA; "" if a person has."""
    subject = _certificates(ca.certificate)[0].subject.rfc4514_string()
    name = re.fullmatch(r"CN=(\S+) CA \d{4}-\d\d-\d\d [0-9a-f]{8}", subject)
    return name[1] if name else ""


def is_trusted(ca: CertificateAuthority, trusted: str) -> bool:
    """Return whether a host's CA file has a certificate of the secrets, in any stage."""
    return not {*_blocks(trusted)}.isdisjoint(_blocks(ca.certificate))


def newer_ca(trusted: str, ca: CertificateAuthority) -> str | None:
    """Return the subject of a newer CA that a host trusts and the secrets lack, or None.

    If there is one, the secrets are an old copy. An unknown older CA is only a previous one.

    + trusted: the host's CA file
    """
    try:
        on_host, known = _certificates(trusted), _certificates(ca.certificate)
    except ValueError:
        return None
    for certificate in on_host:
        is_newer = certificate.not_valid_before_utc > known[0].not_valid_before_utc
        if certificate not in known and is_newer:
            return certificate.subject.rfc4514_string()
    return None


def is_signed_by_next(certificate: str, ca: CertificateAuthority) -> bool:
    """Return whether the next CA, which does not sign yet, has signed a host's certificate.

    If so, the secrets are an old copy from before the CA was replaced.
    """
    if stage(ca) is not Stage.PREPARED:
        return False
    try:
        on_host = x509.load_pem_x509_certificate(certificate.encode())
        _, following, *_ = _certificates(ca.certificate)
        on_host.verify_directly_issued_by(following)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


def _certificates(text: str) -> list[x509.Certificate]:
    return [x509.load_pem_x509_certificate(pem.encode()) for pem in _blocks(text)]


def _blocks(text: str) -> list[str]:
    return [match.group() for match in PEM.finditer(text)]


def _joined(*texts: str) -> str:
    return "".join(f"{block}\n" for text in texts for block in _blocks(text))


def _step(name: str) -> str:
    """Return a line that can be pasted."""
    text = command("rotate ca", ca=name).replace(" --data", " -y --data")
    return text if text.startswith("pgha ") else f"pyinfra inventory.py {text}"
