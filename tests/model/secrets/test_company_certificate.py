"""The company's certificate is checked before any host gets it."""

import pytest
from cryptography import x509

from pgha.model.errors import ClusterError
from pgha.model.secrets import company_certificate
from pgha.model.tls import utc_now
from tests.support.company import NAME, Company

COMPANY = Company("Example")
SERVER, CAS = COMPANY.server(), COMPANY.issuing.pem + COMPANY.root.pem
FOR_CLIENTS = x509.ExtendedKeyUsage([x509.oid.ExtendedKeyUsageOID.CLIENT_AUTH])


def load(folder, text):
    path = folder / "db.pem"
    path.write_text(text)
    chain = company_certificate.read_chain(path)
    company_certificate.check(chain, [NAME], utc_now())
    return company_certificate.with_key(chain, path)


def test_a_bundle_from_windows_is_put_in_order(tmp_path):
    server = COMPANY.server(name="*.Example.com")
    text = f"\ufeff{CAS}Bag Attributes\n{server.key_pem()}{server.pem}".replace("\n", "\r\n")
    assert load(tmp_path, text) == server.pem + COMPANY.issuing.pem + server.key_pem()


def test_a_public_root_comes_from_this_machine(tmp_path, monkeypatch):
    COMPANY.write(tmp_path, SERVER)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "root.crt"))
    (tmp_path / "db.crt").write_text(SERVER.pem + COMPANY.issuing.pem)
    assert company_certificate.read_chain(tmp_path / "db.crt").root == COMPANY.root.pem


FAULTY = {
    "no certificate in the PEM format": SERVER.key_pem(),
    "exactly one certificate of a server": CAS,
    "lacks the CA CN=Example issuing": SERVER.pem + Company("Example").issuing.pem,
    "lacks the CA CN=Example root": SERVER.pem + COMPANY.issuing.pem,
    "expired on": COMPANY.server(days=(-9, -1)).pem + CAS,
    "is not valid before": COMPANY.server(days=(1, 9)).pem + CAS,
    "is not for servers": COMPANY.server(FOR_CLIENTS).pem + CAS,
    "is not valid for db.example.com": COMPANY.server(name="*.com").pem + CAS,
    "no private key": SERVER.pem + CAS,
    "has a passphrase": SERVER.pem + CAS + SERVER.key_pem(b"secret"),
    "does not belong to the certificate": SERVER.pem + CAS + COMPANY.server().key_pem(),
}


@pytest.mark.parametrize("problem", FAULTY)
def test_a_faulty_certificate_is_refused(tmp_path, problem):
    with pytest.raises(ClusterError, match=problem):
        load(tmp_path, FAULTY[problem])
