"""Each role logs in only where and how the access rules allow it."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed.hosts import SUBNETS

pytestmark = pytest.mark.long

# This machine's address in the network of the containers.
HERE = f"{SUBNETS[bed.NAME]}.1/32"
MEMBERS = ",".join(bed.HOSTS[node].address for node in bed.NODES)
ROLES: dict[str, dict[str, Any]] = {
    "app": {},
    "direct": {},
    "certified": {},
    "person": {},
    "team": {"login": False},
    "alice": {"member_of": ["team"]},
}
RULES = [
    {},
    {"role": "direct", "networks": [HERE]},
    {"role": "certified", "database": "app", "method": "cert"},
    {"role": "person", "method": "ldap"},
    {"role": "team", "method": "cert"},
]
SETTINGS: dict[str, Any] = {
    "postgresql_roles": ROLES,
    "postgresql_databases": {"app": {"connect": [name for name in ROLES if name != "app"]}},
}
LDAP = {
    "ldapserver": bed.OUTSIDER.address,
    "ldapprefix": "cn=",
    "ldapsuffix": ",dc=example,dc=com",
}
DIRECTORY = """
set -e
export DEBIAN_FRONTEND=noninteractive
command -v slapd >/dev/null || { apt-get -q update; apt-get -q -y install slapd ldap-utils; } >&2
mkdir -p /tmp/ldap
cat >/tmp/slapd.conf <<END
include /etc/ldap/schema/core.schema
modulepath /usr/lib/ldap
moduleload back_mdb
database mdb
directory /tmp/ldap
suffix "dc=example,dc=com"
rootdn "cn=person,dc=example,dc=com"
rootpw from-the-directory
END
pgrep slapd >/dev/null && kill $(pgrep slapd) && sleep 1
slapd -f /tmp/slapd.conf -h ldap:///
"""


@pytest.fixture(scope="module")
def ruled(deployed: None) -> None:
    """The cluster with the rules above, and a directory server outside of it."""
    bed.on("outsider", "bash -s", stdin=DIRECTORY, timeout=deadlines.INSTALL)
    rules = {"postgresql_access_rules": RULES, "postgresql_ldap": LDAP}
    deploy(SETTINGS)
    assert logs_in(bed.POOLED, user="direct", password=bed.secrets()["direct"])
    deploy(SETTINGS | rules)


def deploy(settings: dict[str, Any]) -> None:
    bed.deploy(*(word for k, v in settings.items() for word in ("--data", f"{k}={json.dumps(v)}")))


def logs_in(port: int = bed.RW, **options: str) -> bool:
    """Return whether PostgreSQL accepts a login to the database app."""
    try:
        with bed.connect(port, dbname="app", **options) as connection:
            return connection.execute("SELECT 1").fetchone() == (1,)
    except psycopg.OperationalError as error:
        if "FATAL" in str(error) or "no password" in str(error):  # not a problem of the network
            return False
        raise


def test_a_role_with_networks_connects_only_from_there(ruled: None, cluster: None) -> None:
    password = bed.secrets()["direct"]
    assert logs_in(5432, host=MEMBERS, user="direct", password=password)
    assert not logs_in(user="direct", password=password)
    # PgBouncer had a connection of this role before the rules changed.
    assert not logs_in(bed.POOLED, user="direct", password=password)
    assert logs_in()


@pytest.fixture
def certificate(ruled: None) -> Iterator[dict[str, str]]:
    """The options of a login with the certificate of the role `certified`."""
    run = bed.pyinfra(
        "day2/client_certificate.py", "-y", "--data", f"postgresql_roles={json.dumps(ROLES)}",
        "--data", "role=certified",
    )  # fmt: skip
    assert run.code == 0, run.stderr
    files = {"sslkey": "certified.key", "sslcert": "certified.crt"}
    yield {"password": "", **files}
    for name in files.values():
        Path(name).unlink()


def test_a_role_logs_in_with_its_certificate(certificate: dict[str, Any], cluster: None) -> None:
    assert logs_in(user="certified", **certificate)
    assert not logs_in(user="certified", password=bed.secrets()["certified"])
    assert not logs_in(user="app", **certificate)


def test_a_rule_for_a_group_applies_to_its_members(ruled: None, cluster: None) -> None:
    assert not logs_in(user="alice", password=bed.secrets()["alice"])


def test_a_role_logs_in_with_its_password_in_the_directory(ruled: None, cluster: None) -> None:
    assert logs_in(user="person", password="from-the-directory")
    assert not logs_in(user="person", password=bed.secrets()["person"])


def test_a_deleted_role_cannot_use_its_certificate_or_the_directory(
    certificate: dict[str, Any], cluster: None
) -> None:
    logins = {
        "cert": {"user": "certified", **certificate},
        "ldap": {"user": "person", "password": "from-the-directory"},
    }
    with ExitStack() as stack:
        sessions = [stack.enter_context(bed.connect(bed.RW, **each)) for each in logins.values()]
        for method, login in logins.items():
            # The default roles, and a rule that would still admit the deleted one.
            deploy({"postgresql_access_rules": [{"method": method}], "postgresql_ldap": LDAP})
            with pytest.raises(psycopg.OperationalError, match="not permitted to log in"):
                bed.connect(bed.RW, **login)
        for session in sessions:
            with pytest.raises(psycopg.OperationalError):
                session.execute("SELECT 1")


def test_a_directory_without_tls_gets_no_password(ruled: None, cluster: None) -> None:
    """PostgreSQL itself would read "yes" as no."""
    rules = {"postgresql_access_rules": RULES, "postgresql_ldap": LDAP | {"ldaptls": "yes"}}
    deploy(SETTINGS | rules)
    assert not logs_in(user="person", password="from-the-directory")
