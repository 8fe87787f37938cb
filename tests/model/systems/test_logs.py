"""The cause of a failure, found in what PostgreSQL, Patroni, pgBackRest and etcd have logged."""

import pytest

from pgha.model.systems.logs import Cause, excerpt, last_cause, of_start

START = "2026-12-17 20:59:18.199 UTC [265] "
BAD_LINK = "record with incorrect prev-link 0/1E16F268 at 0/1F000028"
LOGS: dict[str, tuple[list[str], Cause]] = {
    "nothing": ([f"{START}LOG:  database system is ready to accept connections"], Cause()),
    "fatal_error_with_a_hint": (
        [
            f'{START}FATAL:  directory "/srv/far" does not exist',
            f"{START}HINT:  Create this directory for the tablespace before restarting the server.",
            f"{START}CONTEXT:  WAL redo at 0/3000060 for Tablespace/CREATE: 16384 /srv/far",
            f"{START}LOG:  database system is shut down",
            "2026-12-17 20:59:20,001 INFO: postmaster pid=265",
        ],
        Cause(
            'directory "/srv/far" does not exist',
            "Create this directory for the tablespace before restarting the server.",
            is_fatal=True,
        ),
    ),
    "the_end_of_the_wal": ([f"{START}LOG:  {BAD_LINK}"], Cause()),
    "wal_that_a_replica_cannot_pass": (
        [f"{START}FATAL:  an earlier error", *[f"{START}LOG:  {BAD_LINK}"] * 2],
        Cause(BAD_LINK),
    ),
    "bad_wal_between_fatal_errors": (
        [f"{START}FATAL:  no segment", f"{START}LOG:  {BAD_LINK}"] * 2,
        Cause("no segment", is_fatal=True),
    ),
    "bad_wal_before_a_promotion": (
        [*[f"{START}LOG:  {BAD_LINK}"] * 2, f"{START}LOG:  selected new timeline ID: 3"],
        Cause(),
    ),
    "rejected_sessions": (
        [
            f'{START}FATAL:  could not access file "none": No such file or directory',
            f"{START}FATAL:  the database system is starting up",
            f'{START}FATAL:  password authentication failed for user "app"',
            f"{START}HINT:  Not about the server.",
        ],
        Cause('could not access file "none": No such file or directory', is_fatal=True),
    ),
    "replication_is_rejected": (
        [
            f'{START}FATAL:  could not connect: FATAL:  role "r" does not exist',
            f"{START}FATAL:  could not connect: Connection refused",
            f"{START}FATAL:  could not connect: FATAL:  the database system is starting up",
        ],
        Cause('could not connect: FATAL:  role "r" does not exist', is_fatal=True),
    ),
    "an_old_error_before_the_current_one": (
        [
            f"{START}FATAL:  could not receive timeline history file from the primary server",
            f"{START}FATAL:  could not connect to the primary server: Connection refused",
        ],
        Cause("could not connect to the primary server: Connection refused"),
    ),
    "a_replica_that_was_promoted": (
        [
            f"{START}FATAL:  could not connect to the primary server: Connection refused",
            f"{START}LOG:  selected new timeline ID: 2",
        ],
        Cause(),
    ),
    "a_killed_client": ([f"{START}FATAL:  connection to client lost"], Cause()),
    "failed_queries": ([f'{START}ERROR:  relation "orders" does not exist'], Cause()),
    "error_of_patroni": (
        ["2026-12-17 20:59:20,001 ERROR: failed to bootstrap from leader 'node1'"],
        Cause("failed to bootstrap from leader 'node1'"),
    ),
    "patroni_exits": (
        ["2026-12-17 20:59:20,001 CRITICAL: system ID mismatch, node node1 belongs to another"],
        Cause("system ID mismatch, node node1 belongs to another", is_fatal=True),
    ),
    "error_of_pgbackrest": (
        ["2026-12-17 20:59:20.001 P00  ERROR: [073]: unable to restore to missing path '/srv'"],
        Cause("[073]: unable to restore to missing path '/srv'"),
    ),
    "etcd": (
        [
            '{"level":"warn","msg":"slow"}',
            '{"level":"fatal","msg":"failed to open","error":"no space left on device"}',
            '{"level":"info","msg":"FATAL: not an error"}',
            "{broken",
        ],
        Cause("failed to open: no space left on device", is_fatal=True),
    ),
}


@pytest.mark.parametrize(("lines", "cause"), LOGS.values(), ids=LOGS)
def test_last_cause(lines: list[str], cause: Cause) -> None:
    assert last_cause(lines) == cause


def test_an_excerpt_begins_with_the_first_error() -> None:
    later = [f"Setting up package {number}" for number in range(20)]
    error = ["dpkg: error processing archive etcd.deb (--unpack):", " No space left on device"]
    lines = ["Selecting libgpg-error0", "psql --set ON_ERROR_STOP=on", *error, *later]
    assert excerpt(lines) == [*error, later[0], "…", *later[-5:]]
    assert excerpt(later) == later[-5:]
    assert excerpt(error * 60) == error


def test_errors_from_before_a_start_are_not_its_cause() -> None:
    journal = [
        "TLS handshake error: certificate verify failed",
        "Starting pgbouncer.service - connection pooler for PostgreSQL...",
        "cat: /etc/missing.key: No such file or directory",
        "pgbouncer.service: Failed with result 'exit-code'.",
    ]
    assert of_start(journal) == [journal[2]]
