"""A random search: two or three faults at once, beside what operators and clients do.

An acknowledged commit is on the primary and on a replica, and can be lost only when the primary
changes. So each round has a fault that can change the primary, and one of a replica. The search
goes through all pairs of their parts in turn, so that a part with few faults gets as many rounds as
one with many. The third fault, the actions, the clients and all times are drawn at random.
"""

import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from itertools import product
from random import Random
from threading import Event as Signal

from pgha.chaos import disks, steps
from pgha.chaos.catalogue import BEYOND_TTL, CANCELING, SINGLE, START_ETCD_NOW, possible
from pgha.chaos.choose import any_member, replica
from pgha.chaos.fault import Fault
from pgha.chaos.steps import Step, patronictl
from pgha.chaos.target import Target, TargetError, wait_until

OF_PRIMARY = {
    "Patroni": ["patroni-stays-frozen"],
    "disk": ["primary-disk-hangs", "primary-disk-fails", "primary-disk-full"],
    "PostgreSQL": ["postmaster-killed", "patroni-and-postmaster-killed", "postmaster-frozen"],
    "host": [
        "primary-killed", "primary-and-etcd-leader-killed", "primary-paused", "primary-shut-down",
        "primary-suspended", "two-hosts-killed", "all-hosts-killed",
    ],
    "network": [
        "primary-isolated", "primary-receives-nothing", "primary-sends-nothing",
        "primary-back-during-vote", "primary-cut-from-all",
    ],
}  # fmt: skip
OF_REPLICA = {
    "Patroni": ["replica-patroni-frozen"],
    "PostgreSQL": ["replica-postmaster-killed", "replica-postmaster-frozen"],
    "disk": ["replica-disk-hangs", "replica-disk-fails", "replica-disk-full"],
    "host": ["replica-killed"],
    "network": ["replica-isolated", "primary-cut-from-one"],
    "etcd": ["replica-cut-from-etcd"],
}
CLIENTS = (*CANCELING, "retries", "retries directly")
# The fault of the primary begins at this second of its round.
PRIMARY_AT = 6.0
START_SERVICES = steps.shell(
    "for unit in patroni haproxy pgbouncer keepalived; do"
    " systemctl -q is-enabled $unit && systemctl start --no-block $unit; done"
)


def actions(deploy: Step) -> list[tuple[float, Fault]]:
    """Return what happens in a cluster apart from faults, each with its share of the rounds."""
    to_host = "{cluster} --candidate {host} --force"
    switchover = patronictl(f"switchover {to_host} --leader {{primary}}")
    return [
        (0.4, Fault("replica lags in receiving", "", replica, steps.isolate_from_primary,
                    steps.RECONNECT, duration=10)),
        (0.15, Fault("replica lags in replay", "", replica, steps.delay_replay,
                     steps.THAW, duration=10)),
        (0.4, Fault("switchover is scheduled", "", replica, steps.SCHEDULE_SWITCHOVER)),
        (0.1, Fault("patronictl switchover", "", replica, switchover)),
        (0.1, Fault("patronictl failover", "", replica, patronictl(f"failover {to_host}"))),
        (0.1, Fault("patronictl restart", "", any_member,
                    patronictl("restart {cluster} {host} --force"))),
        (0.1, Fault("pgha switchover", "", replica, steps.switch_over)),
        (0.1, Fault("pgha deploy", "", any_member, deploy)),
    ]  # fmt: skip


@dataclass(frozen=True)
class Event:
    """A fault or an action of a round.

    + at: when it begins, in seconds
    + lasts: for how many seconds; None until the round ends
    """

    fault: Fault
    at: float
    lasts: float | None


@dataclass(frozen=True)
class Round:
    """What happens in a round; `seed` decides on which hosts."""

    seed: str
    faults: list[Event]
    actions: list[Event]
    clients: tuple[str, ...]


def draw(seed: int, number: int, deploy: Step) -> Round:
    """Return a round. It depends on no other one, so it can be repeated alone."""
    pairs, random = [*product(OF_PRIMARY, OF_REPLICA)], Random(f"{seed}/{number}")
    cycle, index = divmod(number - 1, len(pairs))
    Random(f"{seed}/cycle {cycle}").shuffle(pairs)
    first, second = OF_PRIMARY[pairs[index][0]], OF_REPLICA[pairs[index][1]]
    main, *others = (SINGLE[random.choice(names)] for names in (first, second))
    if random.random() < 0.4:
        quick = (fault for fault in possible(members=3) if fault.name in SINGLE)
        others.append(random.choice([fault for fault in quick if fault not in (main, *others)]))

    def event(fault: Fault) -> Event:
        """Most events begin before the primary's fault; the others around the election."""
        is_before = random.random() < 0.75
        at = random.uniform(0, PRIMARY_AT) if is_before else PRIMARY_AT + random.uniform(0, 5)
        lasts = fault.duration * random.uniform(0.3, 1.2)
        return Event(fault, at, lasts if random.random() < 0.3 else None)

    lasts = BEYOND_TTL + 5 if main.changes_primary else main.duration + 5
    return Round(
        f"{seed}/{number}",
        [Event(main, PRIMARY_AT, lasts * random.uniform(0.8, 1.1)), *map(event, others)],
        [event(action) for share, action in actions(deploy) if random.random() < share],
        tuple(client for client in CLIENTS if random.random() < 0.4),
    )


def as_fault(round_: Round, log: Callable[[str], None]) -> Fault:
    """Return a round as one fault, for `trial.run`. `log` gets each of its steps."""
    events, hosts = [*round_.faults, *round_.actions], list[list[str]]()
    main = round_.faults[0].fault

    def choose(target: Target, _: Random) -> list[str]:
        random = Random(round_.seed)
        hosts[:] = [event.fault.choose(target, random) for event in events]
        return hosts[0]

    def inject(target: Target, _: Sequence[str]) -> None:
        _Player(target, log).play([*zip(events, hosts, strict=True)])

    name = " + ".join(event.fault.name for event in round_.faults)
    return Fault(
        name, "", choose, inject, prepare=main.prepare, count=len(round_.faults),
        clean_up=steps.cancel_switchover, clients=round_.clients,
        needs_disks=any(event.fault.needs_disks for event in events),
    )  # fmt: skip


class _Player:
    """Takes the steps of a round. One may fail, such as on a host that another has switched off."""

    def __init__(self, target: Target, log: Callable[[str], None]) -> None:
        self.target, self.log = target, log
        self.began, self.is_over = time.monotonic(), Signal()

    def play(self, events: Sequence[tuple[Event, list[str]]]) -> None:
        (main, hosts), *others = events
        old = self.target.primary()
        with ThreadPoolExecutor(len(events)) as pool:
            running = [pool.submit(self._run, *each) for each in others]
            time.sleep(main.at)
            self._step(main.fault.inject, hosts, f"{main.fault.name} begins")
            self._wait(main, old)
            self._step(main.fault.recover, hosts, f"{main.fault.name} ends")
            time.sleep(Random(main.lasts).uniform(0, 5))  # the old primary meets the other faults
            self.is_over.set()
            _repair(self.target)  # a deploy may wait for the cluster
        for each in running:
            each.result()
        _repair(self.target)

    def _wait(self, main: Event, old: str) -> None:
        """Wait for the end of the primary's fault: its time, or 6 s with another primary."""
        end = time.monotonic() + (main.lasts or 0)
        while main.fault.changes_primary and time.monotonic() < end - 6:
            if _acting_primary(self.target, old):
                end = time.monotonic() + 6
            time.sleep(1)
        time.sleep(max(0, end - time.monotonic()))

    def _run(self, event: Event, hosts: list[str]) -> None:
        time.sleep(event.at)
        self._step(event.fault.inject, hosts, f"{event.fault.name} begins")
        if not self.is_over.wait(event.lasts) and event.fault.recover is not steps.do_nothing:
            self._step(event.fault.recover, hosts, f"{event.fault.name} ends")

    def _step(self, step: Step, hosts: list[str], text: str) -> None:
        self.log(f"{time.monotonic() - self.began:5.1f} s  {text} on {', '.join(hosts)}")
        try:
            step(self.target, hosts)
        except TargetError as error:
            self.log(f"{time.monotonic() - self.began:5.1f} s    failed: {str(error)[-70:]}")


def _acting_primary(target: Target, old: str) -> bool:
    """Return whether another member is a primary. Patroni may be frozen, so this asks the disk."""
    has_no_signal = f"test ! -e {target.cluster.postgresql.data_dir}/standby.signal && echo yes"
    return any(target.output(n, has_no_signal) for n in target.names("postgres") if n != old)


def _repair(target: Target) -> None:
    """End all faults, in whatever state they have left each other."""

    def repair(host: str) -> None:
        for step in (steps.power("unpause"), steps.power("start")):
            with suppress(TargetError):
                step(target, [host])
        wait_until(f"systemd on {host}", lambda: target.output(host, "systemctl show -p Version"))
        for step in (steps.RECONNECT, steps.THAW, START_ETCD_NOW, START_SERVICES, disks.repair):
            with suppress(TargetError):
                step(target, [host])

    with ThreadPoolExecutor() as pool:
        [*pool.map(repair, target.addresses)]
