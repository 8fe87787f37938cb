"""The files that a first deploy and a restore write: they parse, and contain what they must.

If a service is installed on this machine, it checks its own file as well.
"""

import re
import shlex
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import patch
from xml.etree import ElementTree

import pytest
import yaml

from pgha.model.postgres.access import pg_hba, pg_ident
from pgha.model.postgres.patroni_config import dynamic_configuration
from pgha.model.secrets import scram
from pgha.operations import firewall, haproxy, pgbouncer
from pgha.operations.etcd import auth as etcd_auth
from pgha.operations.etcd import members as etcd
from pgha.operations.monitoring import server
from pgha.operations.patroni import members as patroni
from pgha.operations.pgbackrest import hosts as pgbackrest
from pgha.operations.pgbackrest import repositories, restore_test
from pgha.operations.pgbackrest import site as site_backups
from pgha.operations.util import files
from tests.support import harness
from tests.support.clusters import (
    CA,
    ELSEWHERE,
    FIVE_HOSTS,
    OFFSITE,
    ROOT,
    SECRET_VALUES,
    SECRETS,
    cluster_with,
)
from tests.support.rendered import (
    BARE,
    HAPROXY_CFG,
    MONITORED,
    PATRONI,
    PLATFORMS,
    TWO_PROXIES,
    ini,
    pgbouncer_ini,
    sections,
    text_of,
    texts,
    written,
)

ETCD = {"debian": "/etc/default/etcd", "el8": "/etc/etcd/etcd.conf", "el9": "/etc/etcd/etcd.conf"}
UNITS = "/etc/systemd/system"
CA_FILE, ETCDCTL = "/etc/pgha/ca.crt", "/usr/local/sbin/pgha-etcdctl"
by_platform = pytest.mark.parametrize("platform", PLATFORMS)


def errors_of(program: str, *arguments: str) -> str:
    """Return the errors that a program prints; skip the test if it is not installed."""
    if shutil.which(program) is None:
        pytest.skip(f"{program} is not installed")
    return subprocess.run([program, *arguments], capture_output=True, text=True).stderr


def test_every_template_is_used_and_rendered() -> None:
    written.cache_clear()
    used = set()

    def recording(render: Callable[..., str]) -> Callable[..., str]:
        def record(template: str, **values: Any) -> str:
            used.add(template)
            return render(template, **values)

        return record

    with (
        patch.object(files, "render", recording(files.render)),
        patch.object(files, "render_brackets", recording(files.render_brackets)),
    ):
        for platform in PLATFORMS:
            written(platform)
            written(platform, "tls")
    included = {name for template in used for name in _included(template)}
    assert used | included == {
        str(path.relative_to(files.TEMPLATES))
        for path in files.TEMPLATES.rglob("*.j2")
        if path.parent.name != "cluster"  # for the user: see tests/cli/test_pgha.py
    }


def _included(template: str) -> list[str]:
    text = (files.TEMPLATES / template).read_text()
    return re.findall(r'[{\[]% (?:include|from|import) "(.*?)"', text)


def test_rendered_files_contain_no_template_tags_or_missing_values() -> None:
    for host, path, text in texts():
        assert text.endswith("\n"), path
        if path.endswith(".py"):  # copied, not rendered
            continue
        has_own_braces = path == server.RULES or path.startswith(server.GRAFANA)
        tags = r"\[\[|\[%" if has_own_braces else r"\{[{%#]|[}%#]\}"
        assert not re.search(rf"{tags}|\bNone\b|Undefined", text), (host, path)


# The secrets in each file. All other files contain none, and no host gets the CA's key.
SECRETS_IN: dict[Any, set[str]] = {
    path: {"superuser", "replication", "rewind", "rest_api", "etcd_patroni"}
    for path in PATRONI.values()
} | {
    ETCDCTL: {"etcd_root"},
    "/etc/pgha/site.json": {"rest_api"},
    "/etc/pgha/early-failover.json": {"etcd_patroni", "rewind"},
    ("pgbackrest", site_backups.SERVER_CONFIG): {"backup_cipher"},
    "/var/lib/pgha-upgrade/settings": {"etcd_patroni"},
    "/etc/pgha/upgrade.pgpass": {"rewind"},
    CA_FILE: {"ca_certificate"},  # public
    # Database hosts use the repositories through the repository host, without their secrets.
    ("pgbackrest", "/etc/pgbackrest.conf"): {
        "backup_cipher",
        "offsite.key",
        "offsite.key_secret",
        "elsewhere.passphrase",
    },
    ("pgbackrest", f"{repositories.KEYS}/elsewhere.private_key"): {"elsewhere.private_key"},
    ("pgbackrest", "/etc/pgha/pgbackrest-restore-test.conf"): {
        "backup_cipher",
        "offsite.key",
        "offsite.key_secret",
        "elsewhere.passphrase",
    },
    "/etc/pgha/pgbackrest-passphrases/main-3.d/overlay.conf": {"backup_cipher"},
    "/usr/local/sbin/pgha-turn": {"etcd_patroni"},
    ("pgbackrest", "/etc/pgha/pgbackrest-reader.conf"): {"backup_cipher"},
}


def test_each_secret_is_only_in_the_files_that_need_it() -> None:
    for host, path, text in texts():
        secrets = {name for name, value in SECRET_VALUES.items() if value in text}
        assert secrets == SECRETS_IN.get((host, path), SECRETS_IN.get(path, set())), (host, path)
        assert CA.key.splitlines()[1] not in text, (host, path)


def test_only_the_owner_can_read_files_with_secrets() -> None:
    for platform in PLATFORMS:
        for operation, host, mode in (
            (patroni.configure, "node1", "600"),
            (etcd_auth.update_credentials, "node1", "700"),
            (pgbackrest.configure_repository_host, "pgbackrest", "600"),
            (restore_test.install_timers, "pgbackrest", "600"),
        ):
            outcome = harness.run(operation, {"host": host, "platform": platform, "facts": BARE})
            commands = [command for command in outcome.commands
                        if re.search("Pass[0-9]", harness.stdin(command))]  # fmt: skip
            assert commands
            for command in commands:
                assert re.match(rf"write \S+ \S+ {mode}\b", harness.line_of(command))


# --- TLS --------------------------------------------------------------------------------------


def sources() -> list[Path]:
    """Return all templates, and all modules except for tests."""
    paths = [*ROOT.glob("*.py"), *files.TEMPLATES.rglob("*.j2")]
    for folder in (
        "operations",
        "pgha/facts",
        "pgha/model",
        "pgha/chaos",
        "day2",
        "inventories",
        "group_data",
    ):
        paths += (ROOT / folder).rglob("*.py")
    assert len(paths) > 60
    return paths


def test_no_unencrypted_http() -> None:
    """The exceptions are connections to 127.0.0.1, and links to pages without secrets."""
    for host, path, text in texts():
        assert "http://" not in text.replace("http://127.0.0.1:", ""), (host, path)
    urls = [
        (path.name, address)
        for path in sources()
        for address in re.findall(r"http://[^\s`\"']*", path.read_text())
    ]
    assert set(urls) == {
        ("health.py", "http://127.0.0.1:{port}/-/ready"),
        ("routing.py", "http://127.0.0.1:{cluster.haproxy.stats_port}/"),
        ("haproxy.py", "http://127.0.0.1:{port}/;csv"),
        ("grafana-datasource.yml.j2", "http://127.0.0.1:{{"),
        ("status.py", "http://{monitoring.address}:{PROMETHEUS_PORT}/consoles/cluster.html"),
        ("server.py", "http://{address}:{PROMETHEUS_PORT}/consoles/alerts.html"),
    }


def test_certificates_are_always_verified() -> None:
    # client_tls_sslmode is about PgBouncer's clients, which do not need a certificate.
    weak = r"(?<!client_tls_)sslmode[:= ]+['\"]?(disable|allow|prefer|require)"
    unverified = rf"verify none|insecure|{weak}|\bcurl -k"
    everything = [*(text for *_, text in texts()), *(path.read_text() for path in sources())]
    lines = (line.strip() for text in everything for line in text.splitlines())
    through_ssh = '"DATABASE_URL": f"postgresql://{login}?sslmode=disable",'  # of `pgha try`
    # A refused import prints these addresses. Only the user can choose one.
    offered = [
        """choices = [f"In clear text, to any server: {shown(plain, sslmode='disable')}"]""",
        """f"Encrypted, but to any server: {shown(plain, sslmode='require')}",""",
    ]
    assert sorted(filter(re.compile(unverified).search, lines)) == sorted([through_ssh, *offered])


@by_platform
def test_every_host_trusts_the_clusters_ca(platform: str) -> None:
    assert {text_of(platform, host, CA_FILE) for host in FIVE_HOSTS} == {CA.certificate}


@by_platform
def test_etcdctl_of_root_uses_the_certificate_and_the_password(platform: str) -> None:
    lines = text_of(platform, "node1", ETCDCTL).splitlines()
    assert lines[0] == "#!/bin/sh"
    assert lines[-1] == 'exec etcdctl "$@"'
    pairs = [line.removeprefix("export ").partition("=") for line in lines if line[:6] == "export"]
    assert {name: value for name, _, value in pairs} == {
        "ETCDCTL_USER": SECRETS.etcd_root_user,
        "ETCDCTL_PASSWORD": SECRETS.etcd_root,
        "ETCDCTL_CACERT": CA_FILE,
        "ETCDCTL_CERT": "/etc/pgha/etcd/tls.crt",
        "ETCDCTL_KEY": "/etc/pgha/etcd/tls.key",
        "NO_PROXY": "'*'",
    }


def passed_to_etcdctl(variable: str, folder: Path, *arguments: str) -> str:
    """Run root's etcdctl of a cluster with its own port, and return a variable that it sets."""
    case = {"facts": BARE, "cluster": {"etcd_client_port": 2381}}
    text = harness.run(etcd_auth.update_credentials, case).files[ETCDCTL]
    (folder / "etcdctl").write_text(f'#!/bin/sh\nprintf %s "${variable}"\n')
    (folder / "etcdctl").chmod(0o700)
    command = ["/bin/sh", "-c", text, ETCDCTL, *arguments]
    return subprocess.check_output(
        command, stderr=subprocess.STDOUT, text=True, env={"PATH": str(folder)}
    )


@pytest.mark.parametrize("password", ["two words 12", "a'quote-12345", "$(id)`id`;#&|\\x"])
def test_etcdctl_of_root_does_not_alter_the_password(password: str, tmp_path: Path) -> None:
    with patch.object(harness, "SECRETS", replace(SECRETS, etcd_root=password)):
        assert passed_to_etcdctl("ETCDCTL_PASSWORD", tmp_path) == password


def test_etcdctl_of_root_uses_the_port_of_the_cluster_by_default(tmp_path: Path) -> None:
    endpoints = partial(passed_to_etcdctl, "ETCDCTL_ENDPOINTS", tmp_path, "member", "list")
    assert endpoints() == "https://127.0.0.1:2381"
    assert endpoints("--endpoints", "https://node2:2381") == ""
    assert endpoints("--endpoints=https://node2:2381") == ""


def test_all_files_name_the_same_stanza() -> None:
    written.cache_clear()
    with patch.object(harness, "cluster_with", partial(cluster_with, cluster_name="shop-2")):
        everything = list(texts())
    written.cache_clear()
    options = r"(?:--|^)stanza[= ]'?([\w-]+)"  # in scripts a variable holds it
    named = [name for _, _, text in everything for name in re.findall(options, text, re.M)]
    named += [name for _, path, text in everything if path.endswith("pgbackrest.conf")
              for name in re.findall(r"^\[(?!global)(.*)\]$", text, re.M)]  # fmt: skip
    assert len(named) > len(PLATFORMS) * 5
    assert set(named) == {"shop-2"}


def test_no_option_drops_wal_and_no_deprecated_endpoint_is_used() -> None:
    for host, path, text in texts():
        assert "archive-push-queue-max" not in text, (host, path)
        assert "/master" not in text, (host, path)


# --- etcd -------------------------------------------------------------------------------------


def environment(text: str) -> dict[str, str]:
    """Return the variables as systemd's EnvironmentFile would set them."""
    lines = [line for line in text.splitlines() if line and not line.startswith("#")]
    assert all(re.fullmatch(r'[A-Z_]+="[^"\\$`]*"', line) for line in lines)
    return {key: shlex.split(value)[0] for key, _, value in (x.partition("=") for x in lines)}


@by_platform
def test_etcd_listens_on_its_address_with_tls(platform: str) -> None:
    variables = environment(text_of(platform, "node2", ETCD[platform]))
    assert variables["ETCD_NAME"] == "node2"
    assert variables["ETCD_LISTEN_PEER_URLS"] == "https://10.0.0.12:2380"
    assert variables["ETCD_LISTEN_CLIENT_URLS"] == "https://10.0.0.12:2379,https://127.0.0.1:2379"
    assert variables["ETCD_ADVERTISE_CLIENT_URLS"] == "https://10.0.0.12:2379"
    assert "http://" not in " ".join(variables.values())
    for role in ("", "PEER_"):
        assert variables[f"ETCD_{role}CLIENT_CERT_AUTH"] == "true"
        assert variables[f"ETCD_{role}TRUSTED_CA_FILE"] == CA_FILE
        assert variables[f"ETCD_{role}CERT_FILE"] == "/etc/pgha/etcd/tls.crt"
        assert variables[f"ETCD_{role}KEY_FILE"] == "/etc/pgha/etcd/tls.key"
    assert variables["ETCD_QUOTA_BACKEND_BYTES"] == str(2048 * 1024 * 1024)
    assert variables["ETCD_AUTO_COMPACTION_MODE"] == "periodic"
    assert not [key for key in variables if key.startswith("ETCD_INITIAL")]
    assert "ETCD_LISTEN_METRICS_URLS" not in variables


def test_etcd_exports_metrics_where_prometheus_reads_them() -> None:
    peers = dict.fromkeys(FIVE_HOSTS, BARE)
    case = {"host": "node2", "cluster": MONITORED, "facts": BARE, "peers": peers}
    text = harness.run(etcd.start, case).files[ETCD["debian"]]
    address = server.targets(cluster_with(**MONITORED))["etcd"]["node2"]
    assert environment(text)["ETCD_LISTEN_METRICS_URLS"] == f"https://{address}"


@by_platform
def test_all_etcd_start_files_name_the_same_members(platform: str) -> None:
    starts = [
        environment(text_of(platform, node, f"{ETCD[platform]}-start"))
        for node in ("node1", "node2", "node3")
    ]
    assert len({start["ETCD_INITIAL_CLUSTER"] for start in starts}) == 1
    assert starts[0]["ETCD_INITIAL_CLUSTER"].count("=https://") == 3
    assert {start["ETCD_INITIAL_CLUSTER_STATE"] for start in starts} == {"new"}
    assert starts[1]["ETCD_INITIAL_ADVERTISE_PEER_URLS"] == "https://10.0.0.12:2380"


# --- Patroni ----------------------------------------------------------------------------------


def patroni_yml(platform: str, host: str = "node2") -> dict[str, Any]:
    config: dict[str, Any] = yaml.safe_load(text_of(platform, host, PATRONI[platform]))
    return config


@by_platform
def test_patroni_connects_to_every_etcd_member(platform: str) -> None:
    config = patroni_yml(platform)
    assert config["etcd3"] == {
        "hosts": ["10.0.0.11:2379", "10.0.0.12:2379", "10.0.0.13:2379"],
        "protocol": "https",
        "cacert": CA_FILE,
        "cert": "/etc/pgha/postgres/tls.crt",
        "key": "/etc/pgha/postgres/tls.key",
        "username": SECRETS.etcd_patroni_user,
        "password": SECRETS.etcd_patroni,
    }
    assert "etcd" not in config


@by_platform
def test_patroni_and_postgresql_listen_on_the_hosts_own_address(platform: str) -> None:
    config = patroni_yml(platform)
    assert (config["scope"], config["name"], config["namespace"]) == ("pgha", "node2", "/service/")
    assert config["restapi"]["listen"] == config["restapi"]["connect_address"] == "10.0.0.12:8008"
    assert config["postgresql"]["listen"] == "10.0.0.12,127.0.0.1:5432"
    assert config["postgresql"]["connect_address"] == "10.0.0.12:5432"


@by_platform
def test_patroni_has_a_password_for_each_role(platform: str) -> None:
    roles = patroni_yml(platform)["postgresql"]["authentication"]
    assert {role: login["password"] for role, login in roles.items()} == {
        "superuser": SECRETS.superuser,
        "replication": SECRETS.replication,
        "rewind": SECRETS.rewind,
    }
    assert len({login["username"] for login in roles.values()}) == 3
    assert patroni_yml(platform)["restapi"]["authentication"]["password"] == SECRETS.rest_api


@by_platform
def test_only_members_with_a_certificate_can_change_patroni(platform: str) -> None:
    config = patroni_yml(platform)
    rest, own = config["restapi"], {"certfile": "/etc/pgha/postgres/tls.crt",
                                   "keyfile": "/etc/pgha/postgres/tls.key"}  # fmt: skip
    assert rest.items() >= {**own, "cafile": CA_FILE, "verify_client": "optional"}.items()
    assert rest["allowlist_include_members"] is True
    assert rest["allowlist"] == ["127.0.0.1", "10.0.0.11", "10.0.0.12", "10.0.0.13"]
    assert config["ctl"] == {**own, "cacert": CA_FILE}


@by_platform
def test_members_verify_the_primarys_certificate(platform: str) -> None:
    for role, login in patroni_yml(platform)["postgresql"]["authentication"].items():
        assert (login["sslmode"], login["sslrootcert"]) == ("verify-full", CA_FILE), role


@by_platform
def test_postgresql_uses_tls_with_its_own_certificate(platform: str) -> None:
    parameters = patroni_yml(platform)["bootstrap"]["dcs"]["postgresql"]["parameters"]
    assert {name: value for name, value in parameters.items() if name.startswith("ssl")} == {
        "ssl": "on",
        "ssl_min_protocol_version": "TLSv1.2",
        "ssl_ca_file": CA_FILE,
        "ssl_cert_file": "/etc/pgha/postgres/tls.crt",
        "ssl_key_file": "/etc/pgha/postgres/tls.key",
    }


@by_platform
def test_patroni_bootstraps_with_checksums_and_utf8(platform: str) -> None:
    bootstrap = patroni_yml(platform)["bootstrap"]
    assert "data-checksums" in bootstrap["initdb"]
    assert {"encoding": "UTF8"} in bootstrap["initdb"]
    wanted = dynamic_configuration(cluster_with(pgbackrest_repositories=[OFFSITE, ELSEWHERE]))
    if platform != "debian":  # its packages would log to the data directory
        assert bootstrap["dcs"]["postgresql"]["parameters"].pop("logging_collector") == "off"
    assert bootstrap["dcs"]["postgresql"]["parameters"].pop("random_page_cost") == 1.1
    without_replica = {"synchronous_mode_strict": False}
    assert bootstrap["dcs"] == {**wanted, **without_replica, "pgha_applied": wanted}


@by_platform
def test_replicas_are_created_from_the_repository_first(platform: str) -> None:
    config = patroni_yml(platform)["postgresql"]
    first, second = config["create_replica_methods"]
    assert config[first] == {"command": "/usr/local/bin/pgha-create-replica", "keep_data": True}
    assert second == "basebackup"


def test_patroni_uses_the_watchdog_except_in_containers() -> None:
    assert patroni_yml("debian")["watchdog"] == {
        "mode": "automatic",
        "device": "/dev/watchdog",
        "safety_margin": 2,
    }
    case = {"facts": BARE, "arguments": {"in_container": True}}
    text = harness.run(patroni.configure, case).files[PATRONI["debian"]]
    assert yaml.safe_load(text)["watchdog"] == {"mode": "off"}


@by_platform
def test_patroni_gets_the_clusters_pg_hba(platform: str) -> None:
    config = patroni_yml(platform)["postgresql"]
    assert config["pg_hba"] == list(pg_hba(cluster_with()))
    assert config["bin_dir"] == harness.PLATFORMS[platform].postgresql_bin
    assert config["pgpass"].startswith(harness.PLATFORMS[platform].postgres_home)


@pytest.mark.parametrize("name", ["on", "null", "1", "0x10", "1e3"])
def test_host_names_that_look_like_other_yaml_types_are_quoted(name: str) -> None:
    case = {
        "cluster": {"groups": {name: ["postgres"]}, "addresses": {name: "10.0.0.51"}},
        "host": name,
        "facts": BARE,
    }
    text = harness.run(patroni.configure, case).files[PATRONI["debian"]]
    assert yaml.safe_load(text)["name"] == name


# --- HAProxy ----------------------------------------------------------------------------------


LISTENERS = [f"listen next_primary_node{i}" for i in (1, 2, 3)]


@by_platform
def test_haproxy_checks_each_members_role(platform: str) -> None:
    config = sections(text_of(platform, "haproxy", HAPROXY_CFG))
    assert "bind :5000 maxconn 4000" in config["listen rw"]
    assert config["frontend ro"] == [
        "bind :5001 maxconn 4000",
        "bind 127.0.0.1:5001",
        "tcp-request inspect-delay 4000ms",
        "tcp-request content lua.wait_for_first_checks",
        "use_backend ro_primary if { nbsrv(ro_replicas) eq 0 }",
        "default_backend ro_replicas",
    ]
    for name, check in (
        ("listen rw", "GET /primary"),
        ("backend primary_now", "GET /primary"),
        ("backend ro_replicas", "OPTIONS /replica?lag=64MB"),
        ("backend ro_primary", "GET /primary"),
    ):
        lines = config[name]
        assert f"option httpchk {check}" in lines
        status = "" if name == "backend primary_now" else " error-status L7OKC"
        assert f"http-check expect status 200{status}" in lines
        initial = "fully-up" if name == "listen rw" else "down"
        assert f"default-server init-state {initial}" in lines
        source = " source 10.0.0.31:1024-10239" if name == "backend ro_primary" else ""
        assert [line for line in lines if line.startswith("server ")] == [
            f"server node{i} 10.0.0.1{i}:5432 check port 8008 check-ssl verify required"
            f" ca-file /etc/pgha/ca.crt check-sni node{i} verifyhost node{i}{source}"
            for i in (1, 2, 3)
        ]


@by_platform
def test_haproxy_closes_only_the_sessions_of_a_lost_primary(platform: str) -> None:
    config = sections(text_of(platform, "haproxy", HAPROXY_CFG))
    closing = [name for name, lines in config.items() if "on-marked-down" in " ".join(lines)]
    assert closing == ["listen rw", "backend last_primary", "backend pools", *LISTENERS]


def test_attempts_to_connect_end_before_haproxy_closes_sessions() -> None:
    """HAProxy before 3.2 never closes clients whose attempt lasts longer."""
    config = sections(text_of("debian", "haproxy", HAPROXY_CFG))
    checks = "inter 1000ms fastinter 2000ms rise 1 fall 5"
    assert f"default-server {checks} on-marked-down shutdown-sessions" in config["listen rw"]
    for name in ("listen rw", *LISTENERS):
        assert {"timeout connect 2200ms", "retries 0"} <= set(config[name])
    script = text_of("debian", "haproxy", haproxy.LOST_PRIMARY)
    assert "ATTEMPT_MS = 100, 2200" in script
    assert "use_backend last_primary if { nbsrv(primary_now) eq 0 }" in config["listen rw"]
    assert all(" abns@pgha-last-primary " in line for line in config["backend last_primary"])
    assert "shutdown-sessions" not in " ".join(config["listen to_last_primary"])


@pytest.mark.parametrize(("check_ms", "wait_ms"), [(1000, 2000), (2000, 3500)])
def test_haproxy_holds_new_writes_until_it_has_checked_all_members(
    check_ms: int, wait_ms: int
) -> None:
    case = {"host": "haproxy", "facts": BARE, "cluster": {"haproxy_check_ms": check_ms}}
    lines = sections(harness.run(haproxy.configure, case).files[HAPROXY_CFG])["listen rw"]
    assert any(line.startswith(f"default-server inter {check_ms}ms ") for line in lines)
    assert [line for line in lines if line.startswith("tcp-request")] == [
        f"tcp-request inspect-delay {wait_ms}ms",
        *(
            "tcp-request content accept if { nbsrv(primary_now) eq 1 }"
            f" {{ srv_is_up(primary_now/{node}) }} {{ srv_is_up(rw/{node}) }}"
            for node in ("node1", "node2", "node3")
        ),
        "tcp-request content accept"
        " if !{ src 127.0.0.1 } { nbsrv(primary_now) eq 0 } { nbsrv le 1 }",
        "tcp-request content accept if { src 127.0.0.1 } { nbsrv(primary_now) eq 0 } WAIT_END",
        "tcp-request content reject if WAIT_END",
    ]


def test_haproxy_routes_new_writes_to_the_current_primary() -> None:
    config = sections(text_of("debian", "haproxy", HAPROXY_CFG))
    assert [line for line in config["listen rw"] if line.startswith("use-server")] == [
        f"use-server {node} if {{ srv_is_up(primary_now/{node}) }}"
        for node in ("node1", "node2", "node3")
    ]
    assert "default-server inter 500ms rise 1 fall 1" in config["backend primary_now"]


def test_connections_of_pgbouncer_wait_for_a_primary() -> None:
    case = {"host": "haproxy", "facts": BARE, "cluster": {"pgbouncer_query_wait_seconds": 30}}
    config = sections(harness.run(haproxy.configure, case).files[HAPROXY_CFG])
    assert "use_backend pools if { src 127.0.0.1 }" in config["listen rw"]
    assert "server next_primary abns@pgha-next-primary" in config["backend pools"]
    waiting = config["listen next_primary"]
    assert {"retries 30", "server no_primary 127.0.0.1:1 backup"} <= set(waiting)
    assert "timeout connect 2200ms" in config["backend pools"], "longer than the checks below need"
    assert "default-server inter 500ms rise 1 fall 1" in config["backend primary_now"]
    assert "server node1 abns@pgha-node1 track primary_now/node1" in waiting
    assert config["listen next_primary_node1"] == [
        "bind abns@pgha-node1",
        "timeout connect 2200ms",
        "retries 0",
        "use-server node1 if TRUE",
        "server node1 10.0.0.11:5432 track rw/node1 on-marked-down shutdown-sessions",
    ]
    files = harness.run(pgbouncer.configure, case).files
    assert "server_connect_timeout = 35" in files["/etc/pgbouncer/pgbouncer.ini"]


@pytest.mark.parametrize("section", ["listen rw", "backend primary_now", "backend ro_primary"])
def test_haproxy_waits_for_the_promotion_of_a_new_primary(section: str) -> None:
    lines = sections(text_of("debian", "haproxy", HAPROXY_CFG))[section]
    patterns = [re.search('rstring "(.*)"(?: error-status L7OKC)?$', line) for line in lines]
    (pattern,) = [match[1].replace('\\"', '"') for match in patterns if match]
    assert re.search(pattern, '{"state": "running", "role": "primary"}')
    assert not re.search(pattern, '{"state": "running", "role": "replica"}')


def test_the_primary_serves_no_reads_without_ro_fallback() -> None:
    case = {"host": "haproxy", "facts": BARE, "cluster": {"haproxy_ro_fallback": "none"}}
    config = sections(harness.run(haproxy.configure, case).files[HAPROXY_CFG])
    assert config["frontend ro"][-1] == "default_backend ro_replicas"
    assert "use_backend" not in " ".join(config["frontend ro"])
    assert "backend ro_primary" not in config


@by_platform
def test_haproxy_keeps_idle_sessions_and_its_statistics_are_local(platform: str) -> None:
    config = sections(text_of(platform, "haproxy", HAPROXY_CFG))
    assert {"timeout client 24d", "timeout server 24d", "option clitcpka"} <= set(
        config["defaults"]
    )
    assert "bind 127.0.0.1:7000" in config["listen statistics"]
    backends = {f"backend {name}" for name in ("primary_now", "ro_replicas", "ro_primary")}
    backends |= {"listen rw", "frontend ro", "backend pools", "listen next_primary", *LISTENERS}
    backends |= {"backend last_primary", "listen to_last_primary"}
    assert set(config) == {"global", "defaults", "listen statistics", *backends}


@pytest.mark.parametrize(
    ("version", "error_status", "init_state"),
    [
        ("1.8.27", False, False),
        ("2.4.1-1", True, False),
        ("3.2.26-1", True, True),
        ("", True, True),
    ],
)
def test_haproxy_gets_only_keywords_that_its_version_supports(
    version: str, error_status: bool, init_state: bool
) -> None:
    installed = {"haproxy": version} if version else {}
    case = {"host": "haproxy", "facts": BARE | {"InstalledPackages": installed}}
    text = harness.run(haproxy.configure, case).files[HAPROXY_CFG]
    assert ("error-status" in text) == ("fall 5" in text) == error_status
    assert ("init-state" in text) == init_state
    rules = [line.count("http-check expect") for line in sections(text)["listen rw"]]
    assert sum(rules) == (3 if error_status else 1), "HAProxy before 2.2 accepts one"


def test_haproxy_accepts_its_configuration(tmp_path: Path) -> None:
    text = text_of("debian", "haproxy", HAPROXY_CFG)
    assert all(lines for lines in sections(text).values())
    file, ca = tmp_path / "haproxy.cfg", tmp_path / "ca.crt"
    ca.write_text(CA.certificate)
    file.write_text(text.replace(CA_FILE, str(ca)))
    assert errors_of("haproxy", "-c", "-q", "-f", str(file)) == ""


# --- PgBouncer --------------------------------------------------------------------------------


@by_platform
def test_pgbouncer_stores_no_password_and_requires_one(platform: str) -> None:
    config = ini(text_of(platform, "haproxy", "/etc/pgbouncer/pgbouncer.ini"))["pgbouncer"]
    assert config["auth_type"] == "scram-sha-256"
    users = text_of(platform, "haproxy", config["auth_file"]).splitlines()
    assert [line for line in users if line[0] != ";"] == [f'"pgbouncer" "{scram.OF_NO_PASSWORD}"']
    assert "admin_users" not in config, "only PgBouncer's own user may use its console"
    assert config["unix_socket_mode"] == "0700"
    assert (config["client_tls_sslmode"], config["server_tls_sslmode"]) == (
        "require",
        "verify-full",
    )
    assert config["client_tls_cert_file"] == "/etc/pgha/pgbouncer/tls.crt"
    assert config["server_tls_ca_file"] == CA_FILE


@pytest.mark.parametrize("databases", [1, 5, 40])
@pytest.mark.parametrize("proxies", [{}, TWO_PROXIES], ids=["one host", "two hosts"])
def test_all_pools_together_leave_connections_free(databases: int, proxies: dict[str, Any]) -> None:
    names: dict[str, Any] = {"app": {}} | {f"db{n}": {"owner": "app"} for n in range(1, databases)}
    parameters = {"max_connections": 500}
    config = pgbouncer_ini(postgresql_databases=names, postgresql_parameters=parameters, **proxies)
    pools = [name for name in config["databases"] if "postgres" not in name]
    assert len(pools) == 2 * databases + 1
    hosts = 2 if proxies else 1
    limit = int(config["pgbouncer"]["max_db_connections"])
    assert limit > 0
    own = re.findall(r"max_db_connections=(\d+)", " ".join(config["databases"][n] for n in pools))
    assert own == [str(limit)]  # of "*"
    assert len(pools) * hosts * limit <= 450


TRACKED = "IntervalStyle, default_transaction_read_only"


@pytest.mark.parametrize(
    ("pgbouncer_version", "postgresql_version", "tracked"),
    [
        ("1.26.1-1", 18, None),  # by default
        ("1.24.1-1+deb13u3", 18, f"{TRACKED}, search_path"),
        ("1.24.1-1+deb13u3", 17, TRACKED),
    ],
)
def test_each_client_keeps_the_parameters_that_postgresql_reports(
    pgbouncer_version: str, postgresql_version: int, tracked: str | None
) -> None:
    config = pgbouncer_ini(pgbouncer_version, postgresql_version=postgresql_version)["pgbouncer"]
    assert config.get("track_extra_parameters") == tracked


@pytest.mark.parametrize(
    ("pgbouncer_version", "version", "ignored"),
    [
        ("1.24.1-1+deb13u3", 17, "extra_float_digits"),
        ("1.26.1-1", 17, "extra_float_digits,search_path"),
        ("1.26.1-1", 18, "extra_float_digits"),
    ],
)
def test_a_search_path_is_ignored_only_if_pgbouncer_can_neither_keep_nor_refuse_it(
    pgbouncer_version: str, version: int, ignored: str
) -> None:
    config = pgbouncer_ini(pgbouncer_version, postgresql_version=version)["pgbouncer"]
    assert config["ignore_startup_parameters"] == ignored


def test_a_long_session_does_not_keep_pgbouncer_from_restarting() -> None:
    service = units()[f"{UNITS}/pgbouncer.service.d/pgha.conf"]["Service"]
    assert int(service["TimeoutStopSec"]) <= 10


def test_paused_pools_always_resume() -> None:
    service = units()[f"{UNITS}/pgha-pause-pools.service"]["Service"]
    assert service["ExecStopPost"] == "-/usr/local/bin/pgha-pause-pools resume"
    assert int(service["RuntimeMaxSec"]) < 120, "PgBouncer turns waiting clients away after 120 s"
    assert service["User"] == units()[f"{UNITS}/pgbouncer.service.d/pgha.conf"]["Service"]["User"]


@by_platform
def test_patroni_maps_pgbouncers_certificate(platform: str) -> None:
    assert patroni_yml(platform)["postgresql"]["pg_ident"] == list(pg_ident(cluster_with()))


# --- keepalived -------------------------------------------------------------------------------


@by_platform
def test_the_virtual_ip_stays_on_a_host_that_is_healthy(platform: str) -> None:
    text = text_of(platform, "haproxy", "/etc/keepalived/keepalived.conf")
    lines = [" ".join(line.split()) for line in text.splitlines()]
    assert {"state BACKUP", "nopreempt", "version 3", "advert_int 0.5"} <= set(lines)
    assert lines[lines.index("track_script {") + 1] == "haproxy"
    assert "auth_pass" not in text, "VRRP sends this password in plain text"


def test_the_firewall_allows_vrrp_between_the_haproxy_hosts() -> None:
    case = {"cluster": TWO_PROXIES, "host": "haproxy2", "facts": BARE}
    text = harness.run(firewall.configure, case).files["/etc/firewalld/policies/pgha.xml"]
    policy = ElementTree.fromstring(text.encode())  # noqa: S314  # our own text
    vrrp = [
        (rule.find("source"), protocol.attrib["value"])
        for rule in policy.findall("rule")
        if (protocol := rule.find("protocol")) is not None
    ]
    assert [(s is not None and s.attrib["address"], p) for s, p in vrrp] == [("10.0.0.31", "112")]


# --- pgBackRest -------------------------------------------------------------------------------


@by_platform
def test_the_repository_host_connects_to_every_database_host(platform: str) -> None:
    config = ini(text_of(platform, "pgbackrest", "/etc/pgbackrest.conf"))
    hosts = {key: value for key, value in config["pgha"].items() if key.endswith("-host")}
    assert hosts == {f"pg{i}-host": f"10.0.0.1{i}" for i in (1, 2, 3)}
    assert config["global"]["repo1-path"] == "/data/pgbackrest"
    assert config["global"]["repo1-retention-full-type"] == "time"
    assert config["global"]["repo1-retention-full"] == "14"
    assert not [key for key in config["global"] if "host" in key and key.startswith("repo1")]


@by_platform
def test_the_repository_is_encrypted(platform: str) -> None:
    config = ini(text_of(platform, "pgbackrest", "/etc/pgbackrest.conf"))["global"]
    assert config["repo1-cipher-type"] == "aes-256-cbc"
    assert config["repo1-cipher-pass"] == SECRETS.backup_cipher


@by_platform
def test_additional_repositories_have_their_options_and_keys(platform: str) -> None:
    config = dict(ini(text_of(platform, "pgbackrest", "/etc/pgbackrest.conf"))["global"])
    key = "/etc/pgha/pgbackrest-keys/elsewhere.private_key"
    assert {name: value for name, value in config.items() if name[:5] in ("repo2", "repo3")} == {
        "repo2-type": "s3",
        "repo2-path": "/pgha",
        "repo2-s3-bucket": "backups",
        "repo2-s3-endpoint": "s3.example.net",
        "repo2-s3-region": "eu",
        "repo2-s3-uri-style": "host",
        "repo2-s3-key-type": "shared",
        "repo2-s3-key": SECRET_VALUES["offsite.key"],
        "repo2-s3-key-secret": SECRET_VALUES["offsite.key_secret"],
        "repo2-cipher-type": "aes-256-cbc",
        "repo2-cipher-pass": SECRETS.backup_cipher,
        "repo2-retention-full-type": "time",
        "repo2-retention-full": "60",
        "repo2-bundle": "y",
        "repo2-block": "y",
        "repo3-type": "sftp",
        "repo3-path": "/srv/pgha",
        "repo3-sftp-host": "10.9.0.1",
        "repo3-sftp-host-port": "22",
        "repo3-sftp-host-user": "backup",
        "repo3-sftp-host-key-hash-type": "sha256",
        "repo3-sftp-host-key-check-type": "fingerprint",
        "repo3-sftp-host-fingerprint": "0" * 64,
        "repo3-sftp-private-key-file": key,
        "repo3-cipher-type": "aes-256-cbc",
        "repo3-cipher-pass": SECRET_VALUES["elsewhere.passphrase"],
        "repo3-retention-full-type": "time",
        "repo3-retention-full": "7",
        "repo3-bundle": "y",
        "repo3-block": "y",
    }
    service = units()[f"{UNITS}/pgbackrest-backup-elsewhere@.service"]["Service"]
    assert '/pgha-backup 3 "" %i' in service["ExecStart"]


REPOSITORIES = {
    "azure": ({"account": "acme", "container": "pg"}, {"azure-account": "acme"}, ["azure-key"]),
    "gcs": ({"bucket": "pg"}, {"gcs-bucket": "pg", "gcs-key-type": "service"}, ["gcs-key"]),
    "gcs_instance_role": ({"bucket": "pg", "key_type": "auto"}, {"gcs-key-type": "auto"}, []),
    "s3_instance_role": (
        {"bucket": "pg", "endpoint": "e", "region": "r", "key_type": "auto"},
        {"s3-key-type": "auto"},
        [],
    ),
    "posix": ({"path": "/mnt/backups"}, {"path": "/mnt/backups"}, []),
}


@pytest.mark.parametrize("name", REPOSITORIES)
def test_options_of_each_repository_type(name: str) -> None:
    settings, options, keys = REPOSITORIES[name]
    base = {"type": name.partition("_")[0], "path": "/pgha", "name": "x", "retention_days": 1}
    cluster = cluster_with(pgbackrest_repositories=[base | settings | {"full_schedule": "daily"}])
    secrets = replace(SECRETS, repositories={"x": {"key": "itsKey"}})
    result = repositories.options_by_number(cluster, secrets)[2]
    assert result.items() >= options.items()
    assert [name for name in result if name.endswith("-key")] == keys
    key_files = pgbackrest.key_files(cluster, secrets)
    assert [file.content for file in key_files] == (["itsKey\n"] if name == "gcs" else [])


@by_platform
def test_a_database_host_archives_to_the_repository(platform: str) -> None:
    config = ini(text_of(platform, "node3", "/etc/pgbackrest.conf"))
    for number in (1, 2, 3):  # all of them through the repository host
        assert config["global"][f"repo{number}-host"] == "10.0.0.41"
    assert not [key for key in config["global"] if key.startswith("repo4")]
    assert config["global"]["archive-async"] == "y"
    assert config["global"]["compress-type"] == "zst"
    assert config["pgha"]["pg1-path"] == "/data/pgdata"
    assert not [key for key in config["pgha"] if "host" in key]


# --- systemd ----------------------------------------------------------------------------------


def units() -> dict[str, dict[str, dict[str, str]]]:
    """Return every unit and drop-in by path, with its sections."""
    result = {}
    for _, path, text in texts():
        if path.startswith(UNITS):
            parser = ini(text, strict=False)  # Environment= may occur more than once
            result[path] = {name: dict(parser[name]) for name in parser.sections()}
    return result


@pytest.mark.parametrize("kind", ["full", "diff"])
def test_a_missed_backup_runs_later(kind: str) -> None:
    timer = units()[f"{UNITS}/pgbackrest-backup@{kind}.timer"]
    assert timer["Timer"]["Persistent"] == "true"
    assert timer["Install"]["WantedBy"] == "timers.target"


def test_a_backup_runs_as_postgres_and_reports_failure() -> None:
    service = units()[f"{UNITS}/pgbackrest-backup@.service"]["Service"]
    assert (service["Type"], service["User"]) == ("oneshot", "postgres")
    assert service["ExecStart"] == (
        f"/usr/bin/flock {UNITS}/pgbackrest-backup@.service"
        " /usr/local/bin/pgha-backup 1 /data/pgbackrest %i"
    )


@pytest.mark.parametrize("unit", ["etcd", "patroni"])
def test_systemd_restarts_members_without_limit(unit: str) -> None:
    drop_in = units()[f"{UNITS}/{unit}.service.d/pgha.conf"]
    assert drop_in["Unit"]["StartLimitIntervalSec"] == "0"
    assert drop_in["Service"]["Restart"] == "always"


@pytest.mark.parametrize("kind", ["full", "diff"])
def test_systemd_accepts_the_backup_schedules(kind: str) -> None:
    when = units()[f"{UNITS}/pgbackrest-backup@{kind}.timer"]["Timer"]["OnCalendar"]
    assert re.fullmatch(r"(\w{3}(\.\.\w{3})? )?\d\d:\d\d", when)
    assert errors_of("systemd-analyze", "calendar", when) == ""


@by_platform
def test_systemd_accepts_the_units_and_drop_ins(platform: str, tmp_path: Path) -> None:
    for (host, path), text in written(platform).items():
        if path.startswith(UNITS) and host in ("node1", "pgbackrest"):
            file = tmp_path / Path(path).relative_to(UNITS)
            file.parent.mkdir(exist_ok=True)
            for program in (
                "/usr/bin/pgbackrest",
                patroni.WAIT_NEW_LEADER,
            ):  # missing on this machine
                text = text.replace(program, "/bin/true")
            file.write_text(text)
    for unit in ("etcd", "patroni"):
        (tmp_path / f"{unit}.service").write_text("[Service]\nExecStart=/bin/true\n")
    names = ["etcd.service", "patroni.service", "pgbackrest-backup@full.timer"]
    errors = errors_of("systemd-analyze", "verify", *(str(tmp_path / name) for name in names))
    assert [line for line in errors.splitlines() if str(tmp_path) in line or "pgha" in line] == []


# --- system -----------------------------------------------------------------------------------


def test_an_interrupted_replica_keeps_its_data_directory(tmp_path: Path) -> None:
    """Patroni removes it, and its unit does not start without it."""
    text = text_of("debian", "node1", f"{UNITS}/patroni.service.d/pgha.conf")
    data = tmp_path / "pgdata"
    (command,) = re.findall('ExecStopPost=-/bin/sh -c "(.*)"', text)
    for _ in range(2):  # the second time, it exists
        subprocess.run(["sh", "-c", command.replace("/data/pgdata", str(data))], check=True)
        assert data.stat().st_mode & 0o777 == 0o700


@by_platform
@pytest.mark.parametrize("host", FIVE_HOSTS)
def test_the_firewall_policy_contains_the_clusters_rules(platform: str, host: str) -> None:
    text = text_of(platform, host, "/etc/firewalld/policies/pgha.xml")
    policy = ElementTree.fromstring(text.encode())  # noqa: S314  # our own text
    opened = set()
    for rule in policy.findall("rule"):
        port, source = rule.find("port"), rule.find("source")
        assert port is not None
        assert rule.find("accept") is not None
        opened.add((int(port.attrib["port"]), None if source is None else source.attrib["address"]))
    cluster = cluster_with()
    rules = cluster.firewall_rules(cluster.host(host))
    logins = {"haproxy": [], "pgbackrest": [11, 12, 13]}.get(host, [41])
    ssh = {(22, f"10.0.0.{number}/32") for number in logins}
    ssh |= {(22, "10.0.1.11/32")} if host == "pgbackrest" else set()
    assert opened == {(rule.port, source) for rule in rules for source in rule.sources} | ssh
    zones = [policy.find(f"{direction}-zone") for direction in ("ingress", "egress")]
    assert [zone is not None and zone.attrib["name"] for zone in zones] == ["ANY", "HOST"]


@pytest.mark.parametrize(("host", "database"), [("node1", True), ("haproxy", False)])
def test_kernel_parameters_match_the_hosts_role(host: str, database: bool) -> None:
    text = text_of("debian", host, "/etc/sysctl.d/90-pgha.conf")
    lines = [line for line in text.splitlines() if line and not line.startswith("#")]
    assert all(re.fullmatch(r"[a-z0-9_.]+ = [0-9 ]+", line) for line in lines)
    assert ("vm.swappiness = 1" in lines) == database
    assert "net.ipv4.tcp_keepalive_time = 60" in lines


def test_apt_verifies_pgdgs_packages_with_its_key() -> None:
    text = text_of("debian", "node1", "/etc/apt/sources.list.d/pgha-pgdg.sources")
    source = yaml.safe_load(text)
    assert source["Types"] == "deb"
    assert source["Suites"] == "trixie-pgdg"
    assert source["Signed-By"].startswith("/")
