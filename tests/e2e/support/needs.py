"""A way to break each need of a failover, and to repair it."""

import json
from contextlib import contextmanager
from typing import NamedTuple

from pgha.agents.findings.model import ARCHIVE, FOLLOW, PROGRAM, RETURN, TAKE_OVER
from tests.e2e.support import testbed as bed

CONFIG, BIN = "/etc/patroni/config.yml", "/usr/lib/postgresql/*/bin"
GRANT = "EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean)"


class Break(NamedTuple):
    """Commands for the replicas, or for the primary."""

    need: str
    stage: str
    command: str
    repair: str
    on_primary: bool = False


def sql(*statements: str) -> str:
    return "cd /; runuser -u postgres -- psql" + "".join(f' -c "{each}"' for each in statements)


# The primary writes WAL that no replica gets.
DIVERGE = "pkill -STOP -f '^postgres: .*walsender'; " + sql(
    "SET synchronous_commit = local", "CREATE TEMP TABLE lost ()", "CHECKPOINT"
)


def edit(expression: str) -> tuple[str, str]:
    reload = "systemctl reload patroni"
    return f"sed -i.good '{expression}' {CONFIG}; {reload}", f"mv {CONFIG}.good {CONFIG}; {reload}"


def alter(name: str, value: str) -> tuple[str, str]:
    reload = "SELECT pg_reload_conf()"
    return sql(f"ALTER SYSTEM SET {name} = {value}", reload), sql(
        f"ALTER SYSTEM RESET {name}", reload
    )


def closed(path: str, bit: str = "x") -> tuple[str, str]:
    return f"chmod a-{bit} {path}", f"chmod {'a' if bit == 'x' else 'u'}+{bit} {path}"


def reject(hook: str, match: str) -> tuple[str, str]:
    rule = f"type filter hook {hook} priority -300; {match} reject with tcp reset;"
    return (
        f"nft 'table inet test_needs {{ chain c {{ {rule} }}; }}'",
        "nft delete table inet test_needs",
    )


def breaks() -> dict[str, Break]:
    proxies = ", ".join(bed.HOSTS[name].address for name in bed.TARGET.names("haproxy"))
    repository = bed.HOSTS["pgbackrest"].address
    reject_all = "sed -i '3i host app all all reject' /data/pgdata/pg_hba.conf"
    reject_all += "; pkill -HUP -ox postgres"
    return {
        "nofailover": Break("tags", TAKE_OVER, *edit("$a tags: {nofailover: true}")),
        "watchdog": Break(
            "watchdog", TAKE_OVER, *edit('s|mode: "off"|mode: required\\n  device: /none|')
        ),
        "hook": Break("gate", TAKE_OVER, *closed("/usr/local/bin/pgha-pre-promote")),
        "pg_ctl": Break("programs", TAKE_OVER, *closed(f"{BIN}/pg_ctl")),
        "etcd": Break("etcd", TAKE_OVER, *reject("output", "meta skuid postgres tcp dport 2379")),
        "quorum": Break("quorum", TAKE_OVER, "systemctl stop etcd", "systemctl start etcd"),
        "peers": Break("peers", TAKE_OVER, *reject("output", "oifname != lo tcp dport 8008")),
        "pg_wal": Break("files", TAKE_OVER, *closed("/data/pgdata/pg_wal", "w")),
        "read-only": Break("parameters", TAKE_OVER, *alter("default_transaction_read_only", "on")),
        "pg_hba": Break("access", TAKE_OVER, reject_all, "systemctl reload patroni"),
        "proxies": Break(
            "clients", TAKE_OVER, *reject("input", f"ip saddr {{ {proxies} }} tcp dport 5432")
        ),
        "replicator": Break(
            "replication",
            FOLLOW,
            sql("ALTER ROLE replicator VALID UNTIL '2020-01-01'"),
            sql("SET synchronous_commit = local", "ALTER ROLE replicator VALID UNTIL 'infinity'"),
            True,
        ),
        "revoke": Break(
            "rewind",
            RETURN,
            sql(f"REVOKE {GRANT} FROM rewind_user"),
            sql(f"GRANT {GRANT} TO rewind_user"),
            True,
        ),
        "folder": Break(
            "files", RETURN, "mkdir -m 700 /data/pgdata/saved", "rmdir /data/pgdata/saved", True
        ),
        "disabled": Break(
            "start", RETURN, "systemctl disable patroni", "systemctl enable --now patroni", True
        ),
        "archive_command": Break("parameters", ARCHIVE, *alter("archive_command", "false")),
        "ssh key": Break("archive", ARCHIVE, *closed("~postgres/.ssh/id_ed25519", "r")),
        "ssh port": Break(
            "backup", ARCHIVE, *reject("input", f"ip saddr {repository} tcp dport 22")
        ),
    }


def unmet(member: str) -> set[tuple[str, str]]:
    """Return the need and stage of all that a member lacks now."""
    found = json.loads(bed.on(member, f"{PROGRAM} ready", user="postgres"))
    return {(need, stage) for need, stage, *_ in found}


def roles() -> tuple[str, list[str]]:
    primary = bed.wait_until("a primary", bed.primary)
    return primary, [node for node in bed.NODES if node != primary]


@contextmanager
def lacking(each: Break):
    """Break a need until the block ends, and yield a member that lacks it."""
    primary, replicas = roles()
    hosts = [primary] if each.on_primary else replicas[: 1 if each.need == "quorum" else None]
    for host in hosts:
        bed.on(host, each.command)
    try:
        yield hosts[0]
    finally:
        for host in bed.NODES:  # the primary may be another one by now
            bed.on(host, each.repair, check=False)
