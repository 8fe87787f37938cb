"""With the deployed rules, an alert reports a fault that lasts, and ends with it."""

import time
from random import Random

import pytest

from pgha.chaos.catalogue import FAULTS
from pgha.chaos.fixtures import FILLER
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.prometheus import firing, wait_for
from tests.e2e.support.sampling import one_of

pytestmark = [pytest.mark.alerts, pytest.mark.long, pytest.mark.usefixtures("cluster")]


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


# The alert that reports each fault of docs/figures/failovers.md, if the fault lasts.
LASTING = {
    "patroni-stays-frozen": "ServiceDown",
    "primary-killed": "HostDown",
    "primary-and-etcd-leader-killed": "HostDown",
    "primary-paused": "HostDown",
    "primary-shut-down": "HostDown",
    "primary-isolated": "HostDown",
    "primary-receives-nothing": "HostDown",
    "replica-killed": "HostDown",
    "replica-isolated": "HostDown",
    "etcd-member-isolated": "ServiceDown",
    "etcd-member-lost": "ServiceDown",
    "etcd-lost": "FailsafeMode",
    "etcd-and-a-replica-lost": "NoPrimary",
    "two-hosts-killed": "NoPrimary",
    "haproxy-host-killed": "HostDown",
    "wal-disk-full": "DiskAlmostFull",
}
# These would end by themselves: the first by a timer, the second when pgha frees its reserve.
PROLONG = {
    "etcd-member-lost": "systemctl stop pgha-drill.timer",
    "wal-disk-full": f"systemd-run --quiet --collect sh -c 'while test -e {FILLER}; do"
    f" dd if=/dev/zero of={FILLER} bs=64k oflag=append conv=notrunc,nocreat; sleep 1; done'",
}
FAULTS_BY_ALERT = [
    [n for n in LASTING if LASTING[n] == each] for each in sorted({*LASTING.values()})
]


@pytest.mark.parametrize("name", [name for names in FAULTS_BY_ALERT for name in one_of(names)])
def test_a_lasting_fault_is_reported(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Print after how many seconds the alert has arrived."""
    fault, alert = FAULTS[name], LASTING[name]
    hosts = fault.choose(bed.TARGET, Random(name))
    fault.prepare(bed.TARGET, hosts)
    bed.wait_until(f"the end of {alert}", lambda: alert not in firing(), deadlines.ALERT)
    started = time.monotonic()
    try:
        fault.inject(bed.TARGET, hosts)
        if name in PROLONG:
            bed.on(hosts[0], PROLONG[name])
        wait_for(alert)
        with capsys.disabled():
            print(f"\n{name}: {alert} after {time.monotonic() - started:.0f} s")
    finally:
        fault.recover(bed.TARGET, hosts)
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
    fault.clean_up(bed.TARGET, hosts)
    bed.wait_until(f"the end of {alert}", lambda: alert not in firing(), deadlines.REJOIN)
