"""What some faults need on a host: a small disk for WAL, a test clock, a snapshot of etcd's data.

For test hosts only: they mount a file system, install a package or replace data.
"""

from collections.abc import Sequence

from pgha.chaos.steps import Step, one_by_one, shell, switch_over
from pgha.chaos.target import Target

# --- a small disk for WAL ---------------------------------------------------------------------

WAL = "/data/pgdata/pg_wal"
FILLER = f"{WAL}/filler"


def _exchange_wal_disk(change: str) -> Step:
    """Change the mount of the WAL directory, keeping the WAL, while another member is primary.

    In a container, that does not reach the services that run: the gate would read the old WAL.
    """
    command = (
        f"set -e; systemctl stop patroni; rm -rf /data/wal; cp -a {WAL} /data/wal; {change};"
        f" cp -a /data/wal/. {WAL}; chown postgres: {WAL}; chmod 700 {WAL}; rm -rf /data/wal;"
        " systemctl try-restart pgha-early-failover; systemctl start patroni"
    )

    def step(target: Target, hosts: Sequence[str]) -> None:
        (host,) = hosts
        if target.primary() == host:
            switch_over(target, [next(name for name in target.names("postgres") if name != host)])
        one_by_one(shell(command))(target, hosts)

    return step


# The size is twice max_wal_size of the test hosts, so WAL alone never fills the disk.
_MOUNT = _exchange_wal_disk(f"mount -t tmpfs -o size=1g tmpfs {WAL}")
UNMOUNT_SMALL_WAL_DISK = _exchange_wal_disk(f"umount {WAL}; find {WAL} -mindepth 1 -delete")


def mount_small_wal_disk(target: Target, hosts: Sequence[str]) -> None:
    """Give the primary a small disk for WAL; it is the primary again afterwards."""
    _MOUNT(target, hosts)
    switch_over(target, hosts)


# Fills the disk completely, and returns when writes fail. PostgreSQL continues in existing WAL
# segments. Switching segments uses them up.
FILL_WAL_DISK = shell(f"""
dd if=/dev/zero of={FILLER} bs=64k 2>/dev/null
cd /
for _ in $(seq 60); do
    runuser -u postgres -- psql -XAtqc "SELECT pg_logical_emit_message(true, 'pgha', 'full')" \\
        -c 'SELECT pg_switch_wal()' >/dev/null 2>&1 || exit 0
done
echo 'PostgreSQL still accepts writes' >&2
exit 1
""")
EMPTY_WAL_DISK = shell(f"rm -f {FILLER}")

# --- a test clock -----------------------------------------------------------------------------

_DROPIN = "/run/systemd/system/patroni.service.d/pgha-clock.conf"
# Only Patroni is killed and restarted. PostgreSQL keeps running with the host's clock.
_RESTART = "systemctl daemon-reload; systemctl kill --kill-whom=main --signal=KILL patroni"
# Patroni reads a clock that tests can change.
INSTALL_TEST_CLOCK = one_by_one(
    shell(f"""set -e
command -v faketime >/dev/null || apt-get install -y -q faketime >/dev/null 2>&1
library=$(ls /usr/lib/*/faketime/libfaketime.so.1)
echo +0 >/run/pgha-clock
mkdir -p $(dirname {_DROPIN})
cat >{_DROPIN} <<END
[Service]
Environment=LD_PRELOAD=$library FAKETIME_TIMESTAMP_FILE=/run/pgha-clock
Environment=FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1
END
{_RESTART}
""")
)
REMOVE_TEST_CLOCK = one_by_one(shell(f"rm -f {_DROPIN} /run/pgha-clock; {_RESTART}"))

# --- a snapshot of etcd's data ----------------------------------------------------------------

_ETCD, _SNAPSHOT = "/var/lib/etcd/pgha", "/root/pgha-etcd"
TAKE_ETCD_SNAPSHOT = one_by_one(
    shell(f"systemctl stop etcd; cp -a {_ETCD} {_SNAPSHOT}; systemctl start etcd")
)
RESTORE_ETCD_SNAPSHOT = shell(
    f"systemctl stop etcd; rm -r {_ETCD}; cp -a {_SNAPSHOT} {_ETCD};"
    " systemctl start --no-block etcd"
)
REMOVE_ETCD_SNAPSHOT = shell(f"rm -r {_SNAPSHOT}")


def replace_etcd_member(target: Target, _: Sequence[str]) -> None:
    """Deploy etcd, which replaces a member whose data is older than what it has confirmed."""
    target.control.pyinfra("deploy.py", "-y", "--data", "phases=etcd")
