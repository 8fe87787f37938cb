"""The faults of parts that hang, for the catalogue: each part on a client's way, in each manner."""

from dataclasses import replace

from pgha.chaos import disks
from pgha.chaos.choose import active_haproxy, etcd_leader, primary, replica
from pgha.chaos.fault import Chooser, Fault
from pgha.chaos.steps import (
    PATRONI,
    POSTMASTER,
    THAW,
    forget_replacements,
    freeze,
    in_order,
    patronictl,
    place_etcd_leader,
    send_signal,
    shell,
    stop,
)
from pgha.model.diagnosis.why.causes import Cause

# Longer than it takes to notice a frozen service, and to replace a primary that hangs.
NOTICED, REPLACED = 12.0, 25.0
# The postmaster waits for the frozen process, and Patroni for the postmaster.
FREEZE_WRITER = shell("pkill -STOP -f '^postgres: .*background writer'")
RESTART_WITHOUT_END = in_order(
    FREEZE_WRITER, patronictl("restart {cluster} {host} --force >/dev/null 2>&1 &")
)
WORDS = {"hangs": "hangs", "fails": "returns errors", "full": "is full"}


def _of_disk(part: str, subject: str, choose: Chooser, disk: disks.Disk) -> list[Fault]:
    return [
        Fault(
            f"{part}-disk-{manner}", f"{subject} {WORDS[manner]}", choose, inject, disks.repair,
            duration=REPLACED, expected="a twin takes over", needs_disks=True,
        )
        for manner, inject in disk.faults().items()
    ]  # fmt: skip


def _replacing(fault: Fault, cause: Cause, of_crash: Cause | None = None) -> Fault:
    return replace(
        fault, prepare=forget_replacements, duration=0, expected="writes resume",
        changes_primary=True, cause=cause, earlier_cause=of_crash,
    )  # fmt: skip


_HANGS, _FAILS, _FULL = _of_disk("primary", "the primary's disk", primary, disks.DATA)
FAULTS = (
    Fault(
        "patroni-frozen", "Patroni on the primary is frozen (SIGSTOP)",
        primary, send_signal("STOP", PATRONI), THAW, duration=REPLACED, expected="no write fails",
    ),
    Fault(
        "patroni-stopped", "Patroni on the primary is stopped",
        primary, *stop("patroni"), changes_primary=True, cause=Cause.PATRONI_STOPPED,
    ),
    _replacing(
        Fault(
            "postmaster-frozen", "PostgreSQL's postmaster on the primary is frozen (SIGSTOP)",
            primary, send_signal("STOP", POSTMASTER), THAW, reconnects=True,
        ),
        Cause.POSTGRES_HUNG,
    ),
    _replacing(
        Fault(
            "shutdown-hangs", "a frozen process keeps a restart of the primary from ending",
            primary, RESTART_WITHOUT_END, THAW,
        ),
        Cause.SHUTDOWN_HUNG,
    ),
    _replacing(
        Fault(
            "shutdown-waits", "the primary refuses logins until its sessions end (SIGTERM)",
            primary, send_signal("TERM", POSTMASTER), reconnects=True,
        ),
        Cause.SHUTDOWN_HUNG,
    ),
    _replacing(_HANGS, Cause.DISK_HUNG),
    replace(
        _replacing(_HANGS, Cause.DISK_HUNG), name="primary-and-etcd-disks-hang",
        description="the primary's disk hangs, and that of etcd's leader on the same host",
        inject=in_order(disks.ETCD.faults()["hangs"], _HANGS.inject),
        prepare=in_order(forget_replacements, place_etcd_leader(on_host=True)),
    ),
    _replacing(_FAILS, Cause.DISK_FAILED),
    _replacing(_FULL, Cause.NO_SPACE, Cause.DISK_FULL),
    Fault(
        "replica-postmaster-frozen", "PostgreSQL's postmaster on a replica is frozen (SIGSTOP)",
        replica, send_signal("STOP", POSTMASTER), THAW,
        duration=REPLACED, expected="no write fails",
    ),
    *(
        replace(fault, expected="no write fails")
        for fault in _of_disk("replica", "a replica's disk", replica, disks.DATA)
    ),
    Fault(
        "etcd-frozen", "etcd's leader is frozen (SIGSTOP)",
        etcd_leader, *freeze("etcd"), duration=REPLACED, expected="no write fails",
    ),
    *(
        replace(fault, cause=Cause.POWER)  # the repair can reset the primary's host
        for fault in _of_disk("etcd", "the disk of etcd's leader", etcd_leader, disks.ETCD)
    ),
    *(
        Fault(
            f"{name.lower()}-{manner}", f"{name} on the host with the virtual IP is {manner}",
            active_haproxy, *steps(name.lower()),
            duration=NOTICED, expected="a twin takes over", is_pooled=name == "PgBouncer",
        )
        for name in ("PgBouncer", "HAProxy", "keepalived")
        for manner, steps in (("stopped", stop), ("frozen", freeze))
    ),
    *(
        replace(fault, is_pooled=True)
        for fault in _of_disk("haproxy", "an HAProxy host's log disk", active_haproxy, disks.LOGS)
    ),
)  # fmt: skip
