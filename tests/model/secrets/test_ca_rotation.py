"""CA rotation: hosts one step apart trust each other, and no step can be skipped or undone."""

from datetime import UTC, datetime, timedelta
from itertools import pairwise, product
from typing import Literal

import pytest
from cryptography import x509

from pgha.model.errors import ClusterError
from pgha.model.secrets import ca_rotation
from pgha.model.secrets.ca_rotation import (
    Stage,
    check,
    is_signed_by_next,
    needs_every_host,
    newer_ca,
    stage,
    steps,
)
from pgha.model.tls import CertificateAuthority, ServiceIdentity, new_ca, sign
from pgha.operations.checks import tls
from tests.support.clusters import REQUEST, cluster_with
from tests.support.refusals import in_form

NOW = datetime(2027, 3, 1, 12, 0, tzinfo=UTC)
OLD, NEW = new_ca("shop", 3650, NOW - timedelta(days=3000)), new_ca("shop", 9, NOW)
PREPARED = ca_rotation.prepared(OLD, NEW)
REPLACED = ca_rotation.replaced(PREPARED)
STEPS = [OLD, PREPARED, REPLACED, NEW]


def create_ca() -> CertificateAuthority:
    return NEW


def create_no_ca() -> CertificateAuthority:
    raise AssertionError("there is a next CA already")


def certificate(signer: CertificateAuthority) -> str:
    return sign(signer, REQUEST, ServiceIdentity("etcd", "node1", ("node1",)), 5, NOW)


def trusts(ca: CertificateAuthority, signer: CertificateAuthority) -> bool:
    """Return whether a host that trusts `ca` accepts what the first CA of `signer` signs."""
    issuer = x509.load_pem_x509_certificate(certificate(signer).encode()).issuer
    trusted = x509.load_pem_x509_certificates(ca.certificate.encode())
    return issuer in [each.subject for each in trusted]


def test_a_rotation_begins_and_ends_with_one_ca() -> None:
    assert [stage(step) for step in STEPS] == [
        Stage.SETTLED, Stage.PREPARED, Stage.REPLACED, Stage.SETTLED,
    ]  # fmt: skip
    assert ca_rotation.settled(REPLACED) == NEW


def test_hosts_one_step_apart_trust_each_other() -> None:
    for before, after in pairwise(STEPS):
        for client, server in product((before, after), repeat=2):
            assert trusts(client, server)


def test_no_step_can_be_skipped() -> None:
    for (i, client), (j, server) in product(enumerate(STEPS), repeat=2):
        if abs(i - j) > 1:
            assert not (trusts(client, server) and trusts(server, client)), (i, j)


def test_every_host_has_to_follow_before_the_next_ca_signs_or_the_old_one_goes() -> None:
    assert [needs_every_host(*pair) for pair in pairwise(STEPS)] == [False, True, True]
    assert not [step for step in STEPS if needs_every_host(step, step)]


def test_the_old_key_is_dropped_when_the_new_ca_signs() -> None:
    assert OLD.key.splitlines()[1] not in REPLACED.key
    assert NEW.key == REPLACED.key


@pytest.mark.parametrize(
    ("ca", "action", "expected"),
    [
        (OLD, "prepare", [PREPARED]),
        (PREPARED, "replace", [PREPARED, REPLACED, NEW]),
        (REPLACED, "replace", [REPLACED, NEW]),
        (NEW, "replace", [NEW]),
    ],
    ids=["prepare", "replace", "interrupted_replace", "interrupted_last_step"],
)
def test_steps_continue_an_interrupted_run(
    ca: CertificateAuthority,
    action: Literal["prepare", "replace"],
    expected: list[CertificateAuthority],
) -> None:
    assert steps(ca, action, create_ca) == expected


def test_a_second_prepare_creates_no_further_ca() -> None:
    assert steps(PREPARED, "prepare", create_no_ca) == [PREPARED]


def test_prepare_is_refused_during_a_rotation() -> None:
    with pytest.raises(ClusterError) as caught:
        steps(REPLACED, "prepare", create_no_ca)
    assert "ca=replace" in in_form(caught.value).hint


def test_secrets_joined_by_hand_are_accepted() -> None:
    by_hand = CertificateAuthority(
        f"{OLD.key.strip()}\n\n{NEW.key}",
        f"# the current one\n{OLD.certificate}# the next\n{NEW.certificate.strip()}",
    )
    check(by_hand, NOW)
    assert ca_rotation.replaced(by_hand) == REPLACED


OTHER = new_ca("shop", 3650, NOW)
DAMAGED = "-----BEGIN CERTIFICATE-----\n?\n-----END CERTIFICATE-----\n"
UNUSABLE = {
    "three_cas": (
        CertificateAuthority(PREPARED.key + OTHER.key, PREPARED.certificate + OTHER.certificate),
        NOW,
        "ca_certificate contains 3 certificates, and ca_key 3 keys",
    ),
    "other_key": (
        CertificateAuthority(OTHER.key, OLD.certificate), NOW,
        "ca_key does not belong to ca_certificate",
    ),
    "other_second_key": (
        CertificateAuthority(OLD.key + OTHER.key, PREPARED.certificate), NOW,
        "ca_key does not belong to ca_certificate",
    ),
    "wrong_order": (
        CertificateAuthority(NEW.key, PREPARED.certificate), NOW,
        "ca_key does not belong to ca_certificate",
    ),
    "no_key": (
        CertificateAuthority("", OLD.certificate), NOW,
        "ca_certificate contains 1 certificates, and ca_key 0 keys",
    ),
    "damaged": (
        CertificateAuthority(OLD.key, DAMAGED), NOW,
        "ca_certificate or ca_key is damaged",
    ),
    "expired": (NEW, NOW + timedelta(days=9), "the CA expired on 2027-03-10"),
    "next_ca_expired": (PREPARED, NOW + timedelta(days=9), "the CA expired on 2027-03-10"),
}  # fmt: skip


@pytest.mark.parametrize(("ca", "now", "problem"), UNUSABLE.values(), ids=UNUSABLE)
def test_check_refuses(ca: CertificateAuthority, now: datetime, problem: str) -> None:
    with pytest.raises(ClusterError) as caught:
        check(ca, now)
    assert in_form(caught.value).problem == problem
    assert "PRIVATE" not in str(caught.value)


@pytest.mark.parametrize("ca", STEPS, ids=["old", "prepared", "replaced", "new"])
def test_check_accepts(ca: CertificateAuthority) -> None:
    check(ca, NOW + timedelta(days=9) - timedelta(seconds=1))


def test_the_previous_ca_may_have_expired() -> None:
    check(REPLACED, NOW + timedelta(days=8))
    ca = CertificateAuthority(REPLACED.key, NEW.certificate + new_ca("shop", 1, NOW).certificate)
    check(ca, NOW + timedelta(days=8))


def test_a_newer_ca_on_a_host_shows_that_the_secrets_are_old() -> None:
    new = x509.load_pem_x509_certificate(NEW.certificate.encode()).subject.rfc4514_string()
    assert newer_ca(PREPARED.certificate, OLD) == new
    assert newer_ca(NEW.certificate, OLD) == new


@pytest.mark.parametrize(
    ("trusted", "ca"),
    [
        ("", OLD),
        ("?", OLD),
        ("-----BEGIN CERTIFICATE-----\n?\n-----END CERTIFICATE-----\n", OLD),
        *((step.certificate, after) for step, after in pairwise(STEPS)),
        *((step.certificate, step) for step in STEPS),
        (OLD.certificate, NEW),  # a new CA was created by hand because the key was lost
    ],
)
def test_no_newer_ca_on_a_host(trusted: str, ca: CertificateAuthority) -> None:
    assert newer_ca(trusted, ca) is None


def test_a_certificate_of_the_next_ca_shows_that_the_secrets_are_old() -> None:
    assert is_signed_by_next(certificate(NEW), PREPARED)
    assert not is_signed_by_next(certificate(OLD), PREPARED)
    assert not is_signed_by_next(certificate(OTHER), PREPARED)
    assert not is_signed_by_next("", PREPARED)
    for step, signer in product((OLD, REPLACED, NEW), (OLD, NEW)):
        assert not is_signed_by_next(certificate(signer), step)


@pytest.mark.parametrize(
    ("secrets", "days", "status", "words"),
    [
        (OLD, 0, "ok", ["expires in 650 days"]),
        (OLD, 470, "ok", ["expires in 180 days"]),
        (OLD, 471, "warning", ["expires in 179 days", "ca=prepare"]),
        (OLD, 650, "failed", ["expired on ", "The CA has expired"]),
        (PREPARED, 0, "warning", ["the next CA is trusted", "ca=replace"]),
        (REPLACED, 0, "warning", ["the previous CA is still trusted", "ca=replace"]),
        (CertificateAuthority(OTHER.key, OLD.certificate), 0, "failed", ["does not belong to"]),
    ],
    ids=["new", "valid", "rotation_due", "expired", "prepared", "replaced", "other_key"],
)
def test_health_check(
    secrets: CertificateAuthority, days: int, status: str, words: list[str]
) -> None:
    cluster = cluster_with(tls_certificate_days=90)
    check = tls.ca(cluster, secrets, NOW + timedelta(days=days))
    assert check.status == status
    assert [word for word in words if word not in f"{check.evidence} {check.hint}"] == []


def test_next_step() -> None:
    settled, prepared, replaced = Stage.SETTLED, Stage.PREPARED, Stage.REPLACED
    text = ca_rotation.next_step(settled, prepared, may_write=True)
    assert "/etc/pgha/ca.crt from any host" in text
    assert "--data ca=replace\n" in text
    assert "move the second certificate" not in text
    assert "move the second certificate" in ca_rotation.next_step(prepared, prepared, False)
    assert "Remove the second certificate" in ca_rotation.next_step(replaced, replaced, False)
    assert "Make a new copy" in ca_rotation.next_step(prepared, settled, may_write=True)
    assert "--data ca=prepare\n" in ca_rotation.next_step(settled, settled, may_write=True)
