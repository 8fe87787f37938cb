"""Access control: etcd, Patroni, PostgreSQL and the hosts reject unauthorized access.

docs/security.md lists the controls that these tests cover. The firewall already stops other hosts,
so the tests connect from hosts that it allows, to see that the services themselves reject them.
They change nothing as long as access is denied, so they do not wait for a healthy cluster.
"""

import json
import re

import psycopg
import pytest
import yaml

from pgha.model.systems.versions import Feature
from pgha.model.tls import CA_FILE, ServiceIdentity
from tests.e2e.support import testbed as bed

NODE1 = bed.HOSTS["node1"].address
ETCD, POSTGRES = ServiceIdentity("etcd", "node1"), ServiceIdentity("postgres", "node1")


def certificate_options(identity: ServiceIdentity) -> str:
    """Return the options of curl and etcdctl to present the certificate of a service."""
    return f"--cert {identity.certificate} --key {identity.key}"


# --- etcd -----------------------------------------------------------------------------------------


def etcdctl(command: str, user: str = "", password: str = "") -> str:
    """Run etcdctl with a valid certificate, and as a user if one is given; return its output."""
    options = f"--cacert {CA_FILE} {certificate_options(POSTGRES)} --command-timeout=5s"
    if user:
        options += f" --user {user}"
    shell = f"etcdctl {options} --endpoints https://{NODE1}:2379 {command} 2>&1"
    if user:
        shell = f"read -r ETCDCTL_PASSWORD; export ETCDCTL_PASSWORD; {shell}"
    return bed.on("node2", shell, check=False, stdin=f"{password}\n")


def patroni_credentials() -> tuple[str, str]:
    """Return the name and password that Patroni uses for etcd."""
    settings = yaml.safe_load(bed.on("node1", "cat /etc/patroni/config.yml"))["etcd3"]
    return settings["username"], settings["password"]


@pytest.mark.parametrize("port", [2379, 2380])
def test_etcd_requires_a_client_certificate(deployed: None, port: int) -> None:
    path = f"{NODE1}:{port}/{'version' if port == 2379 else 'members'}"
    curl = f"{bed.CURL} --http1.1 --tls-max 1.2"
    accepted = bed.on("node2", f"{curl} {certificate_options(ETCD)} https://{path}")
    assert "etcdserver" in accepted or "peerURLs" in accepted
    rejected = bed.on("node2", f"{curl} https://{path} 2>&1", check=False)
    assert "alert" in rejected
    assert "etcdserver" not in rejected
    assert "peerURLs" not in rejected
    plain = bed.on("node2", f"{curl} --fail http://{path} 2>&1 || echo refused", check=False)
    assert plain.endswith("refused")


def test_etcd_accepts_only_members_as_peers(deployed: None) -> None:
    curl = f"{bed.CURL} --http1.1 {certificate_options(POSTGRES)} https://{NODE1}:2380/members"
    assert "bad certificate" in bed.on("node2", f"{curl} --tls-max 1.2 2>&1", check=False)


@pytest.mark.parametrize(
    "command",
    [
        "put /service/pgha/config 1",
        "get / --prefix",
        "user list",
        "endpoint status",
        "auth disable",
    ],
)
def test_etcd_rejects_a_certificate_without_a_user(deployed: None, command: str) -> None:
    if command == "endpoint status" and not bed.supports("node1", Feature.COMPLETE_AUTHENTICATION):
        pytest.skip("old versions of etcd tell every certificate their status")
    assert re.search("permission denied|user name is empty", etcdctl(command))


def test_the_http_gateway_of_etcd_rejects_a_certificate_without_a_user(deployed: None) -> None:
    body = '{"key": "L3NlcnZpY2UveA==", "value": "MQ=="}'
    url = f"https://{NODE1}:2379/v3/kv/put"
    answer = bed.on("node2", f"{bed.CURL} {certificate_options(POSTGRES)} -d '{body}' {url}")
    assert "user name is empty" in answer


@pytest.mark.parametrize("command", ["put /x 1", "get / --prefix", "user list", "auth disable"])
def test_patronis_etcd_user_can_access_only_patronis_keys(deployed: None, command: str) -> None:
    user, password = patroni_credentials()
    assert etcdctl("get --print-value-only /service/pgha/leader", user, password) in bed.NODES
    assert "permission denied" in etcdctl(command, user, password)


def test_etcd_rejects_a_wrong_password(deployed: None) -> None:
    user, _ = patroni_credentials()
    assert "authentication failed" in etcdctl("get /service/pgha/leader", user, "wrong")


def test_the_health_checks_name_the_known_ways_around_etcds_authentication(
    deployed: None,
) -> None:
    document = json.loads(bed.pyinfra("verify.py", "-y", "--data", "verify_format=json").stdout)
    evidence = {check["name"]: check["evidence"] for check in document["checks"]}["versions"]
    is_fixed = bed.supports("node1", Feature.COMPLETE_AUTHENTICATION)
    assert ("CVE-2026-33413" in evidence) != is_fixed


# --- Patroni's REST API ---------------------------------------------------------------------------

CHANGES = (
    "PATCH /config", "PUT /config", "POST /switchover", "POST /failover", "POST /restart",
    "POST /reinitialize", "POST /reload", "DELETE /switchover", "DELETE /restart",
)  # fmt: skip


def rest(source: str, request: str, options: str, password: str) -> str:
    """Send an empty request to Patroni on node1; return the status and the body of its response."""
    method, path = request.split()
    shell = f"{bed.CURL} {options} -X {method} -d '{{}}' -w '%{{stderr}}%{{http_code}} ' -K -"
    config = f'user = "patroni:{password}"\n' if password else ""
    return bed.on(source, f"{shell} https://{NODE1}:8008{path} 2>&1", check=False, stdin=config)


@pytest.mark.parametrize(
    ("source", "has_certificate", "has_password", "message"),
    [
        ("haproxy", False, True, "403 .*Access is denied|Access is denied.*403"),
        ("node2", False, True, "client certificate required"),
        ("node2", True, None, "no auth header received"),
        ("node2", True, False, "not authenticated"),
    ],
    ids=["not_a_member", "no_certificate", "no_password", "wrong_password"],
)
def test_patroni_rejects_changes(
    deployed: None, source: str, has_certificate: bool, has_password: bool | None, message: str
) -> None:
    options = certificate_options(POSTGRES) if has_certificate else ""
    password = {True: bed.secrets()["rest_api"], False: "wrong", None: ""}[has_password]
    for request in CHANGES:
        answer = rest(source, request, options, password)
        assert re.search(message, answer, re.S), f"{request}: {answer}"
        assert re.search("40[13]", answer), f"{request}: {answer}"


def test_patroni_accepts_a_member_with_certificate_and_password(deployed: None) -> None:
    # An empty patch passes authentication, and is then rejected because it is empty.
    answer = rest(
        "node2", "PATCH /config", certificate_options(POSTGRES), bed.secrets()["rest_api"]
    )
    assert re.search(r"\b400\b", answer), answer


def test_patroni_shows_no_secret_and_rejects_plain_http(deployed: None) -> None:
    url = f"{NODE1}:8008"
    output = bed.on("haproxy", f"{bed.CURL} 'https://{url}/{{patroni,config,cluster,metrics}}'")
    assert "loop_wait" in output
    assert [name for name, secret in bed.secret_lines().items() if secret in output] == []
    plain = bed.on("haproxy", f"{bed.CURL} --fail http://{url}/ 2>&1 || echo refused", check=False)
    assert plain.endswith("refused")


# --- PostgreSQL -----------------------------------------------------------------------------------


def connection_error(**options: object) -> str:
    """Return the error of a connection through HAProxy, which must be rejected."""
    with pytest.raises(psycopg.OperationalError) as error:
        bed.connect(bed.RW, **options).close()
    return str(error.value)


def test_postgresql_rejects_unencrypted_connections(deployed: None) -> None:
    assert "no encryption" in connection_error(sslmode="disable")
    connect = (
        "read -r PGPASSWORD; export PGPASSWORD; psql -XAtc IDENTIFY_SYSTEM"
        f" 'host={NODE1} user=replicator dbname=postgres replication=true"
        f" sslrootcert={CA_FILE} sslmode={{}}' 2>&1"
    )
    password = f"{bed.secrets()['replication']}\n"
    assert "|" in bed.on("node2", connect.format("verify-full"), stdin=password)
    assert "no encryption" in bed.on(
        "node2", connect.format("disable"), check=False, stdin=password
    )


@pytest.mark.parametrize(
    ("role", "secret"),
    [("postgres", "superuser"), ("replicator", "replication"), ("rewind_user", "rewind")],
)
def test_system_roles_cannot_connect_through_haproxy(
    deployed: None, role: str, secret: str
) -> None:
    error = connection_error(user=role, password=bed.secrets()[secret], dbname="postgres")
    assert "pg_hba.conf rejects connection" in error


def test_the_superuser_cannot_connect_over_the_network(deployed: None) -> None:
    connect = (
        "read -r PGPASSWORD; export PGPASSWORD; psql -XAtc 'SELECT 1'"
        f" 'host={NODE1} user=postgres dbname=postgres sslmode=require' 2>&1"
    )
    for source in ("haproxy", *bed.NODES):
        output = bed.on(source, connect, check=False, stdin=f"{bed.secrets()['superuser']}\n")
        assert re.search("no pg_hba.conf entry|pg_hba.conf rejects", output), f"{source}: {output}"


def test_every_password_is_stored_as_a_scram_verifier(deployed: None) -> None:
    query = "SELECT rolname, left(rolpassword, 14) FROM pg_authid WHERE rolcanlogin"
    roles = dict(row.split("|") for row in bed.sql(bed.primary(), query).splitlines())
    assert {"app", "postgres", "replicator", "rewind_user"} <= set(roles)
    assert set(roles.values()) <= {"SCRAM-SHA-256$", ""}
    assert bed.sql(bed.primary(), "SHOW password_encryption") == "scram-sha-256"


def test_pg_hba_authenticates_everyone_and_lists_single_hosts(deployed: None) -> None:
    query = (
        "SELECT type, array_to_string(user_name, ','), netmask, auth_method, error"
        " FROM pg_hba_file_rules ORDER BY rule_number"
    )
    for node in bed.NODES:
        rules = [row.split("|") for row in bed.sql(node, query).splitlines()]
        assert {rule[0] for rule in rules} == {"local", "hostssl"}
        assert {rule[3] for rule in rules} == {"peer", "scram-sha-256", "cert", "reject"}
        assert {rule[1] for rule in rules if rule[3] == "cert"} == {"pgbouncer"}
        assert {rule[2] for rule in rules if rule[0] == "hostssl"} == {"255.255.255.255"}
        assert {rule[4] for rule in rules} == {""}
        methods = [rule[3] for rule in rules if "postgres" in rule[1].split(",")]
        # Over the socket, from each HAProxy host, and from 127.0.0.1.
        assert methods == ["peer", "reject", "reject", "reject"]


def test_roles_have_only_the_privileges_that_they_need(deployed: None) -> None:
    query = (
        "SELECT rolname, rolsuper OR rolcreaterole OR rolcreatedb OR rolbypassrls, rolreplication"
        " FROM pg_roles WHERE rolcanlogin AND rolname <> 'postgres' ORDER BY 1"
    )
    rows = bed.sql(bed.primary(), query).splitlines()
    assert {"app|f|f", "pgbouncer|f|f", "replicator|f|t", "rewind_user|f|f"} <= set(rows)


def test_replication_is_encrypted(deployed: None) -> None:
    query = "SELECT usename, ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)"
    assert bed.sql(bed.primary(), query).splitlines() == ["replicator|t"] * 2


# --- hosts ----------------------------------------------------------------------------------------


def test_hosts_outside_the_cluster_can_connect_only_to_client_ports_and_ssh(
    deployed: None,
) -> None:
    for name, host in bed.HOSTS.items():
        listening = bed.on(name, "ss -Hltn | awk '{print $4}' | grep -v '^127[.]'").splitlines()
        ports = {socket.rpartition(":")[2] for socket in listening}
        assert ports, "every host listens at least for SSH"
        probes = (
            f"timeout 3 bash -c '</dev/tcp/{host.address}/{port}' 2>/dev/null && echo {port}"
            for port in sorted(ports)
        )
        open_ports = set(bed.on("outsider", "; ".join(probes), check=False).split())
        client_ports = {"5000", "5001", "6432"} if "haproxy" in host.groups else set()
        assert open_ports == {"22"} | client_ports, name


def test_only_root_can_use_haproxys_sockets(deployed: None) -> None:
    sockets = bed.on("haproxy", "find /run -path '*haproxy*' -type s -printf '%p %#m %u\\n'")
    assert "/run/haproxy-admin.sock 0600 root" in sockets.splitlines()
    assert bed.on("haproxy", "find /run -path '*haproxy*' -type s -perm -o+w") == ""


SERVICES = [("node1", "etcd", "etcd"), ("node1", "patroni", "postgres"),
            ("haproxy", "haproxy", "haproxy"), ("haproxy", "pgbouncer", "pgbouncer")]  # fmt: skip


@pytest.mark.parametrize(("host", "unit", "user"), SERVICES)
def test_services_do_not_run_as_root(deployed: None, host: str, unit: str, user: str) -> None:
    members = f"cat /sys/fs/cgroup$(systemctl show -p ControlGroup --value {unit})/cgroup.procs"
    users = bed.on(host, f"ps -o user:32= -p $({members} | paste -sd,)").split()
    # HAProxy's master runs as root, and the workers that handle connections do not.
    master = ["root"] if unit == "haproxy" else []
    assert sorted(users) == sorted(master + [user] * (len(users) - len(master)))
    assert user in users


@pytest.mark.parametrize(
    ("host", "unit"),
    [(host, unit) for host, unit, _ in SERVICES]
    + [("pgbackrest", unit) for unit in ("pgbackrest-backup@full", "pgha-check@restore-test")],
)
def test_services_cannot_gain_privileges(deployed: None, host: str, unit: str) -> None:
    shown = bed.on(host, f"systemctl show -p NoNewPrivileges -p ProtectSystem {unit}.service")
    assert shown.splitlines() == ["ProtectSystem=full", "NoNewPrivileges=yes"]
    if unit in [running for _, running, _ in SERVICES]:  # the others run only at times
        # A process that started before its unit file was written may still lack the setting.
        main = f"$(systemctl show -p MainPID --value {unit}.service)"
        assert "NoNewPrivs:\t1" in bed.on(host, f"cat /proc/{main}/status").splitlines()


def test_apt_requires_signed_packages(deployed: None) -> None:
    for host in bed.HOSTS:
        settings = bed.on(host, "apt-config dump").splitlines()
        assert 'Acquire::AllowInsecureRepositories "0";' in settings
        assert not [line for line in settings if re.search('Unauthenticated "?[^0"]', line)]
        sources = bed.on(host, "cat /etc/apt/sources.list /etc/apt/sources.list.d/*", check=False)
        assert "deb " in sources
        assert not re.search("trusted *[=:] *yes", sources, re.I), host


@pytest.mark.parametrize(
    ("host", "user"), [(host, user) for host, _, user in SERVICES] + [("pgbackrest", "postgres")]
)
def test_users_of_services_cannot_use_sudo(deployed: None, host: str, user: str) -> None:
    assert "is not allowed to run sudo" in bed.on(host, f"sudo -l -U {user}")
