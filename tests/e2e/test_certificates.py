"""TLS: every connection is encrypted, and clients and services verify certificates."""

import re
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime, timedelta
from pathlib import Path

import psycopg
import pytest
from cryptography import x509

from pgha.model.tls import CertificateAuthority, ServiceIdentity, new_ca, sign, utc_now
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import verify
from tests.e2e.support.watcher import PLANTED
from tests.testbed import control

PROXY = bed.HOSTS["haproxy"].address
# The user of each service that has a certificate, and the host.
SERVICES = [(owner, node) for node in bed.NODES for owner in ("etcd", "postgres")]
SERVICES += [("pgbouncer", name) for name, host in bed.HOSTS.items() if "haproxy" in host.groups]


# --- clients --------------------------------------------------------------------------------------


def test_clients_verify_the_server_by_address_and_by_name(cluster: None) -> None:
    for port in (bed.RW, bed.RO):
        for options in ({}, {"host": "haproxy", "hostaddr": PROXY}):
            with bed.connect(port, **options) as connection:
                query = "SELECT ssl, version FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
                row = connection.execute(query).fetchone()
                assert row
                assert row[0]
                assert row[1] in ("TLSv1.2", "TLSv1.3")


@pytest.mark.long
def test_clients_verify_the_server_by_a_name_from_the_settings(cluster: None) -> None:
    name = "db.example.com"
    bed.deploy("--data", f'tls_client_names=["{name}"]')
    for port in (bed.RW, bed.RO, bed.POOLED):
        bed.connect(port, host=name, hostaddr=PROXY).close()
    bed.deploy()  # the name is taken back, too
    for port in (bed.RW, bed.RO, bed.POOLED):
        with pytest.raises(psycopg.OperationalError, match="does not match host name"):
            bed.connect(port, host=name, hostaddr=PROXY)


def test_clients_reject_a_wrong_name_and_a_wrong_ca(cluster: None, tmp_path: Path) -> None:
    with pytest.raises(psycopg.OperationalError, match="does not match host name"):
        bed.connect(bed.RW, host="elsewhere.example", hostaddr=PROXY)
    other = tmp_path / "ca.crt"
    other.write_text(new_ca("pgha", 30, utc_now()).certificate)
    with pytest.raises(psycopg.OperationalError, match="certificate verify failed"):
        bed.connect(bed.RW, sslrootcert=str(other))


def test_every_host_has_the_ca_file_for_clients(cluster: None) -> None:
    for host in bed.HOSTS:
        certificate = bed.on(host, "cat /etc/pgha/ca.crt", user="nobody")
        assert certificate == bed.secrets()["ca_certificate"].strip()


# --- keys -----------------------------------------------------------------------------------------


def test_every_service_has_its_own_key(cluster: None) -> None:
    keys = set()
    for owner, host in SERVICES:
        identity = ServiceIdentity(owner, host)
        assert bed.on(host, f"stat -c '%a %U' {identity.key}") == f"600 {owner}"
        public = bed.on(host, f"openssl pkey -in {identity.key} -pubout")
        assert bed.on(host, f"openssl x509 -in {identity.certificate} -noout -pubkey") == public
        keys.add(public)
    assert len(keys) == len(SERVICES)


def test_no_host_has_the_ca_key(cluster: None) -> None:
    places = "/data /dev/shm /etc /home /opt /root /run /srv /tmp /usr/local /var"
    search = f"grep -rslF -D skip -f - {places}"
    for host in bed.HOSTS:
        bed.on(host, f"echo {PLANTED} >/var/tmp/planted")
        try:
            planted = bed.on(host, search, check=False, stdin=PLANTED)
        finally:
            bed.on(host, "rm /var/tmp/planted")
        assert "/var/tmp/planted" in planted.splitlines(), host  # noqa: S108
        found = bed.on(host, search, check=False, stdin=bed.secret_lines()["ca_key"])
        assert found == "", host


# --- versions -------------------------------------------------------------------------------------

ALERTS = {
    "-tls1_1 -cipher ALL:@SECLEVEL=0": "alert protocol version",
    "-tls1_2 -cipher ECDHE-ECDSA-NULL-SHA:AECDH-AES256-SHA:@SECLEVEL=0": "alert handshake failure",
}
ETCD = ServiceIdentity("etcd", "node2")
SERVERS = [("haproxy", "node1", 5432, "-starttls postgres"), ("haproxy", "node1", 8008, ""),
           ("node2", "node1", 2379, f"-cert {ETCD.certificate} -key {ETCD.key}"),
           ("node2", "node1", 2380, f"-cert {ETCD.certificate} -key {ETCD.key}")]  # fmt: skip


@pytest.mark.parametrize(("source", "target", "port", "options"), SERVERS)
def test_old_tls_versions_and_weak_ciphers_are_rejected(
    cluster: None, source: str, target: str, port: int, options: str
) -> None:
    connect = f"timeout 10 openssl s_client -connect {bed.HOSTS[target].address}:{port} {options}"
    output = bed.on(source, f"{connect} -tls1_2 </dev/null 2>&1", check=False)
    assert "New, TLSv1.2, Cipher is ECDHE-ECDSA-AES" in output
    for weak, alert in ALERTS.items():
        output = bed.on(source, f"{connect} {weak} </dev/null 2>&1", check=False)
        assert alert in output, weak


# --- HAProxy --------------------------------------------------------------------------------------


def test_haproxy_verifies_the_certificate_of_every_member(cluster: None) -> None:
    config = bed.on("haproxy", "cat /etc/haproxy/haproxy.cfg")
    checks = [line for line in config.splitlines() if " port 8008 " in line]
    assert len(checks) == len(bed.NODES) * config.count("option httpchk")
    assert all("check-ssl verify required" in line and "verifyhost" in line for line in checks)


def test_haproxy_marks_a_member_with_a_certificate_of_another_ca_down(cluster: None) -> None:
    victim = next(node for node in bed.NODES if node != bed.primary())
    bed.wait_until(
        "a successful health check of the replica",
        lambda: bed.server_state("haproxy", "ro_replicas", victim) == "UP L7OK",
        60,
    )
    home = ServiceIdentity("postgres", victim).directory
    names = f"subjectAltName=DNS:{victim},IP:{bed.HOSTS[victim].address}"
    bed.on(
        victim,
        f"cd {home} && cp -a tls.key /root/tls.key && cp -a tls.crt /root/tls.crt"
        f" && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
        f" -subj /OU=postgres@{victim} -addext {names} -keyout /root/new.key -out /root/new.crt"
        " && cat /root/new.key >tls.key && cat /root/new.crt >tls.crt"
        " && systemctl reload patroni",
    )
    try:
        bed.wait_until(
            "failure of HAProxy's health check",
            lambda: bed.server_state("haproxy", "ro_replicas", victim) == "DOWN L6RSP",
            deadlines.SERVICE_BACK,
        )
    finally:
        bed.on(
            victim,
            f"cd {home} && mv /root/tls.key /root/tls.crt . && rm /root/new.key /root/new.crt"
            " && systemctl reload patroni",
        )
    bed.wait_until(
        "a successful health check of the replica",
        lambda: bed.server_state("haproxy", "ro_replicas", victim) == "UP L7OK",
        deadlines.SERVICE_BACK,
    )


# --- renewal --------------------------------------------------------------------------------------


@contextmanager
def writing(new_sessions: bool, port: int = bed.RW, **options: str) -> Iterator[list[str]]:
    """Write until the block ends, in one long session.

    The yielded list gets "ok" for each successful write, and the error message for each failed one.

    + new_sessions: also write in a new session each time
    + options: libpq's
    """
    done, outcomes = threading.Event(), list[str]()

    def run() -> None:
        with bed.connect(port, **options) as long_session:
            while not done.wait(0.1):
                try:
                    long_session.execute(WRITE)
                    outcomes.append("ok")
                    if new_sessions:
                        with bed.connect(port, **options) as session:
                            session.execute(WRITE)
                        outcomes.append("ok")
                except psycopg.Error as error:
                    outcomes.append(str(error))

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield outcomes
    finally:
        done.set()
        thread.join()


WRITE = "SELECT pg_logical_emit_message(true, 'test', 'write')"


def serials() -> list[str]:
    """Return the serial numbers of all certificates."""
    return [
        bed.on(host, f"openssl x509 -in {ServiceIdentity(owner, host).certificate} -noout -serial")
        for owner, host in SERVICES
    ]


def public_keys() -> set[str]:
    """Return the public keys of all services."""
    return {
        bed.on(host, f"openssl pkey -in {ServiceIdentity(owner, host).key} -pubout")
        for owner, host in SERVICES
    }


@pytest.mark.long
def test_certificate_renewal_interrupts_no_write(cluster: None) -> None:
    before, keys, leader = serials(), public_keys(), bed.primary()
    with writing(new_sessions=True) as writes:
        run = bed.pyinfra("day2/rotate_certificates.py", "-y")
    assert run.code == 0, run.stderr[-4000:]
    assert len(writes) > 10
    assert set(writes) == {"ok"}
    after = serials()
    assert all(old != new for old, new in zip(before, after, strict=True))
    assert keys.isdisjoint(public_keys())
    assert bed.primary() == leader
    # Every service presents its new certificate already, without a restart.
    own = f"-cert {ETCD.certificate} -key {ETCD.key}"
    pgbouncer = after[SERVICES.index(("pgbouncer", "haproxy"))]
    for serial, host, port, options in (
        (after[0], "node1", 2379, own),
        (after[0], "node1", 2380, own),
        (after[1], "node1", 5432, "-starttls postgres"),
        (after[1], "node1", 8008, ""),
        (pgbouncer, "haproxy", bed.POOLED, "-starttls postgres"),
    ):
        address = f"{bed.HOSTS[host].address}:{port}"
        connect = f"openssl s_client -connect {address} {options} </dev/null 2>/dev/null"
        assert bed.on("node2", f"{connect} | openssl x509 -noout -serial") == serial, port
    assert bed.deploy().changes == []


ROTATE = "day2/rotate_certificates.py"


def prepare_until_killed(nodes: list[str]) -> None:
    """Start `ca=prepare`, and kill it when only some nodes trust the next CA."""
    trusted = "grep -c BEGIN /etc/pgha/ca.crt"
    run = subprocess.Popen(
        bed.command("deploy.py", "-y", "--data", "ca=prepare"), cwd=bed.ROOT,
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
    )  # fmt: skip
    try:
        bed.wait_until(
            "trust in both CAs", lambda: bed.on(nodes[0], trusted) == "2", deadlines.DEPLOY
        )
    finally:
        run.kill()
        run.wait()
    assert bed.on(nodes[-1], trusted) == "1"


def start_times() -> list[str]:
    """Return the start time of PostgreSQL on each node."""
    return [bed.sql(node, "SELECT pg_postmaster_start_time()") for node in bed.NODES]


def check_trust(node: str) -> None:
    """Assert that the services of a node use and trust the CA in its CA file, and no other."""
    name = bed.on(node, "openssl x509 -in /etc/pgha/ca.crt -noout -subject -nameopt RFC2253")
    for owner, port, protocol in (
        ("etcd", 2379, ""),
        ("etcd", 2380, ""),
        ("postgres", 8008, ""),
        ("postgres", 5432, "-starttls postgres"),
    ):
        identity = ServiceIdentity(owner, node)
        output = bed.on(
            node,
            f"openssl s_client -connect {bed.HOSTS[node].address}:{port} {protocol}"
            f" -nameopt RFC2253 -CAfile /etc/pgha/ca.crt"
            f" -cert {identity.certificate} -key {identity.key} </dev/null 2>&1",
        )
        assert "Verify return code: 0 (ok)" in output, (node, port)
        client_cas = set(re.findall("^CN=pgha .+$", output, re.MULTILINE))
        # Python's TLS server, which Patroni uses, does not send the names of the CAs that it
        # trusts.
        expected = set() if port == 8008 else {name.removeprefix("subject=")}
        assert client_cas == expected, (node, port)


@pytest.mark.long
def test_ca_rotation_interrupts_no_write(cluster: None, tmp_path: Path) -> None:
    leader, before, since = bed.primary(), bed.secrets(), start_times()
    keys = public_keys()
    client, former = tmp_path / "ca.crt", tmp_path / "former.crt"

    def update_client() -> None:
        staged = tmp_path / "new"
        staged.write_text(bed.on("haproxy", "cat /etc/pgha/ca.crt", user="nobody"))
        staged.replace(client)  # atomic: libpq may read the file at any time

    update_client()
    former.write_text(client.read_text())
    others = [node for node in bed.NODES if node != leader]
    with (
        writing(new_sessions=True, sslrootcert=str(client)) as writes,
        writing(new_sessions=True, port=bed.POOLED, sslrootcert=str(client)) as pooled,
    ):
        prepare_until_killed([*others, leader])
        assert bed.secrets()["ca_certificate"].startswith(before["ca_certificate"])
        bed.deploy()  # brings the prepared state to every host
        assert all(bed.on(node, "grep -c BEGIN /etc/pgha/ca.crt") == "2" for node in bed.HOSTS)
        prepared = bed.pyinfra(ROTATE, "-y", "--data", "ca=prepare")
        assert prepared.code == 0, prepared.stderr[-4000:]
        assert "--data ca=replace" in prepared.stdout
        update_client()
        replaced = bed.pyinfra(ROTATE, "-y", "--data", "ca=replace")
        assert replaced.code == 0, replaced.stderr[-4000:]
    for outcomes in (writes, pooled):
        assert len(outcomes) > 10
        assert set(outcomes) == {"ok"}
    assert bed.primary() == leader
    assert start_times() == since  # no PostgreSQL was restarted
    assert keys.isdisjoint(public_keys())
    after = bed.secrets()
    assert after["ca_certificate"] not in before["ca_certificate"]
    assert {name for name in after if after[name] != before[name]} == {
        "ca_key", "ca_certificate",
    }  # fmt: skip
    for host in bed.HOSTS:
        assert f"{bed.on(host, 'cat /etc/pgha/ca.crt')}\n" == after["ca_certificate"]
    for node in bed.NODES:
        check_trust(node)
    for key in (before["ca_key"], after["ca_key"]):
        assert key.splitlines()[2] not in prepared.stdout + prepared.stderr
        assert key.splitlines()[2] not in replaced.stdout + replaced.stderr
    # Clients that still trust both CAs can connect, and so can those that trust the new one only.
    for ca_file in (client, control.ca_file(bed.NAME)):
        for port in (bed.RW, bed.POOLED):
            bed.connect(port, sslrootcert=str(ca_file)).close()
    for port in (bed.RW, bed.POOLED):
        with pytest.raises(psycopg.OperationalError, match="certificate verify failed"):
            bed.connect(port, sslrootcert=str(former))
    _, checks = verify()
    assert (checks["ca"], checks["certificates"]) == ("ok", "ok")
    assert bed.deploy().changes == []


@pytest.mark.long
def test_password_rotation_interrupts_no_write(cluster: None) -> None:
    before, leader = bed.secrets(), bed.primary()
    with writing(new_sessions=False) as writes:
        run = bed.pyinfra("day2/rotate_passwords.py", "-y")
    assert run.code == 0, run.stderr[-4000:]
    assert len(writes) > 10
    assert set(writes) == {"ok"}
    assert bed.primary() == leader
    after = bed.secrets()
    unchanged = {name for name in after if after[name] == before[name]}
    assert unchanged <= {"ca_key", "ca_certificate", "backup_cipher"}
    for name, secret in [*before.items(), *after.items()]:
        if name not in unchanged:
            assert secret not in run.stdout + run.stderr, f"{name} is in the output"
    with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
        bed.connect(bed.RW, password=before["app"])
    bed.connect(bed.RW).close()
    assert bed.deploy().changes == []


def certificates_check(*options: str) -> str:
    """Return the result of the health check `certificates`."""
    _, checks = verify(*options)
    return checks["certificates"]


def replace_certificate(host: str, identity: ServiceIdentity, when: datetime) -> None:
    """Replace a service's certificate with one that only differs in its time of issue."""
    secrets = bed.secrets()
    request = bed.on(host, f"openssl req -new -key {identity.key} -subj /CN=pgha")
    old = x509.load_pem_x509_certificate(bed.on(host, f"cat {identity.certificate}").encode())
    names = old.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    dns = tuple(names.get_values_for_type(x509.DNSName))
    addresses = tuple(map(str, names.get_values_for_type(x509.IPAddress)))
    ca = CertificateAuthority(secrets["ca_key"], secrets["ca_certificate"])
    pem = sign(ca, request, replace(identity, dns=dns, addresses=addresses), 90, when)
    bed.on(host, f"cat >{identity.certificate}", stdin=pem)


def test_a_check_warns_before_a_certificate_expires_and_a_deploy_renews_it(cluster: None) -> None:
    # etcd reads its certificate for each connection, so no service has to reload.
    replace_certificate("node3", ServiceIdentity("etcd", "node3"), utc_now() - timedelta(days=70))
    assert certificates_check() == "warning"
    assert bed.deploy("--data", "phases=certificates").changes == ["Issue certificates"]
    assert certificates_check() == "ok"


@pytest.mark.long
def test_a_deploy_reloads_services_that_present_an_old_certificate(cluster: None) -> None:
    # This is the state after a run that was killed between writing the file and the reload.
    replace_certificate("node2", ServiceIdentity("postgres", "node2"), utc_now())
    assert certificates_check() == "failed"
    assert bed.deploy().changes == ["Reload services with new certificates"]
    assert certificates_check() == "ok"


def can_log_in() -> bool:
    try:
        bed.connect(bed.RW).close()
    except psycopg.OperationalError:
        return False
    return True


@pytest.mark.long
def test_a_deploy_recovers_a_cluster_whose_certificates_have_all_expired(cluster: None) -> None:
    for service, host in SERVICES:
        replace_certificate(host, ServiceIdentity(service, host), utc_now() - timedelta(days=100))
    for service, host in SERVICES:
        unit = {"postgres": "patroni"}.get(service, service)
        bed.on(host, f"systemctl restart --no-block {unit}")
    bed.wait_until("the end of all logins", lambda: not can_log_in(), deadlines.SERVICE_BACK)
    assert certificates_check() == "failed"
    bed.deploy()
    bed.connect(bed.RW).close()
    assert certificates_check() == "ok"
    assert bed.deploy().changes == []
