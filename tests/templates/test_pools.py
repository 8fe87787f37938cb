"""PgBouncer stays below the limits of PostgreSQL: its clients wait instead of getting an error."""

from typing import Any

import pytest

from pgha.model.postgres import pools
from tests.support.clusters import cluster_with
from tests.support.rendered import TWO_PROXIES, pgbouncer_ini, text_of
from tests.support.stubs import Host

ROLES = {"app": {}, "reporting": {"connection_limit": 5}, "one": {"connection_limit": 1}}


@pytest.mark.parametrize(("proxies", "limit"), [({}, 5), (TWO_PROXIES, 3)])
def test_pgbouncer_knows_the_limits_of_roles(proxies: dict[str, Any], limit: int) -> None:
    config = pgbouncer_ini(postgresql_roles=ROLES, **proxies)
    assert dict(config["users"]) == {
        "app": "max_user_connections=0",
        "reporting": f"max_user_connections={limit}",
        "one": "max_user_connections=1",
    }


def test_the_haproxy_hosts_together_stay_below_the_limit_of_a_role() -> None:
    cluster = cluster_with(postgresql_roles=ROLES, **TWO_PROXIES)
    limits = [pools.role_limits(cluster, host)["reporting"] for host in cluster.haproxy_hosts]
    assert limits == [3, 2]


def test_an_old_pgbouncer_would_reject_the_logins_of_roles_with_a_limit() -> None:
    assert "users" not in pgbouncer_ini("1.22.0-1", postgresql_roles=ROLES)


def test_the_limit_of_a_database_is_shared_by_all_haproxy_hosts() -> None:
    databases = {"app": {}, "small": {"owner": "app", "connection_limit": 10}}
    cluster = cluster_with(postgresql_databases=databases, **TWO_PROXIES)
    assert pools.database_limits(cluster) == {"app": pools.connection_limit(cluster), "small": 5}


@pytest.mark.parametrize(("length", "has_reads"), [(60, True), (61, False), (63, False)])
def test_pgbouncer_accepts_its_file_with_the_longest_names(length: int, has_reads: bool) -> None:
    name = "a" * length
    databases = pgbouncer_ini(postgresql_databases={"app": {}, name: {"owner": "app"}})["databases"]
    assert name in databases
    assert (f"{name}_ro" in databases) == has_reads
    assert max(map(len, databases)) <= 63


@pytest.mark.parametrize("name", ["my shop", "my@shop", "größe", 'a"b', ""])
def test_pgbouncers_file_names_only_what_it_can_parse(name: str) -> None:
    assert not pools.fits(name)
    assert pools.fits("My-shop.2")


def test_small_databases_leave_connections_to_the_others() -> None:
    """Ten databases: nine that are mostly idle, and one whose clients keep their connections."""

    def limits(idle: dict[str, Any]) -> dict[str, int]:
        databases = {f"db{n}": {"owner": "app", **idle} for n in range(9)}
        databases["queue"] = {"owner": "app", "pool_mode": "session"}
        return pools.database_limits(cluster_with(postgresql_databases=databases, **TWO_PROXIES))

    assert set(limits({}).values()) == {4}
    given = limits({"connection_limit": 4})
    assert (given["db0"], given["queue"]) == (2, 13)
    assert 2 * 2 * (9 * 2 + 13 + 13) <= 0.9 * 200


def test_a_pause_has_all_databases_for_writes_except_those_in_session_mode(tmp_path) -> None:
    host, pools = Host(tmp_path), {"app": (5000, "transaction"), 'a "b" $c': (5000, "")}
    pools |= {"app_ro": (5001, "transaction"), "jobs": (5000, "session"), "session": (5000, "")}
    rows = (
        f"{n}|127.0.0.1|{port}|{n}||20|0|0|60|{mode}||22|0\n" for n, (port, mode) in pools.items()
    )
    host.write("databases", "".join(rows))
    host.stub("/usr/lib/postgresql/18/bin/psql", "cat ~/databases")
    host.install("pause", text_of("debian", "haproxy", "/usr/local/bin/pgha-pause-pools"))
    host.run("pause", "resume")
    names = host.calls("RESUME")[0].split(" --command=RESUME ")[1:]
    assert names == ['"app"', '"a ""b"" $c"', '"session"']


@pytest.mark.parametrize("version", [17, 18])
@pytest.mark.parametrize(
    ("settings", "always"), [({}, "1"), ({"pgbouncer_reset_connections": False}, "0")]
)
def test_a_reset_follows_each_transaction_unless_it_is_turned_off(
    version: int, settings: dict[str, Any], always: str
) -> None:
    config = pgbouncer_ini(postgresql_version=version, **settings)["pgbouncer"]
    assert config["server_reset_query"] == "; ".join(pools.RESET)
    assert config["server_reset_query_always"] == always
