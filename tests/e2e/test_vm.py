"""A member on a virtual machine like Debian's cloud image: what needs a kernel of its own."""

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from pgha.chaos import steps, trial
from pgha.chaos.catalogue import BEYOND_TTL
from pgha.chaos.fault import Fault
from pgha.chaos.steps import in_order, power, shell
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import described
from tests.e2e.support.firewalls import open_to_outsider
from tests.testbed import control
from tests.testbed.containers import BOOT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]
VM = "node2"


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.WITH_VM


def boot_id() -> str:
    return bed.on(VM, "cat /proc/sys/kernel/random/boot_id", check=False)


def require_return(old_boot: str) -> None:
    """Require that the machine boots again, with all that it had."""
    bed.wait_until("a new boot", lambda: boot_id() not in ("", old_boot), BOOT_SECONDS)
    failed = "systemctl -q is-system-running --wait; systemctl --failed --plain --no-legend"
    assert bed.on(VM, failed, timeout=BOOT_SECONDS) == ""
    assert '"errors": []' in bed.on(VM, "cat /run/cloud-init/result.json")
    assert "ordering cycle" not in bed.on(VM, "journalctl -b -p warning _PID=1")
    assert bed.on(VM, "stat -c %U /dev/watchdog; sysctl -n vm.swappiness") == "postgres\n1"
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    assert open_to_outsider(VM) == set()


def reboot(*_: object) -> None:
    boot = boot_id()
    bed.on(VM, "systemctl reboot", check=False)
    require_return(boot)


def make_primary() -> None:
    bed.wait_until("a healthy cluster", bed.TARGET.is_healthy, deadlines.REJOIN)
    if bed.primary() != VM:
        bed.wait_until("a standby", lambda: bed.members()[VM]["role"] != "replica")
        bed.on("node1", f"patronictl switchover --force --candidate {VM}")
        bed.wait_until("the switchover", lambda: bed.primary() == VM, deadlines.FAILOVER)


def survive(folder: Path, inject: steps.Step, recover: steps.Step, duration: float = 0) -> None:
    """Inject a fault into the primary under load. Without a duration, it lasts until a failover."""
    make_primary()
    fault = Fault(
        folder.name, "", lambda *_: [VM], inject, recover, duration, changes_primary=not duration
    )
    plan = control.load_plan(bed.NAME)
    patient = {"connect_timeout": "30", "tcp_user_timeout": "10000", "keepalives_count": "10"}
    plan = replace(plan, login=plan.login | patient, read=None, nodes={}, pause=0.5)
    result, _ = trial.run(bed.TARGET, fault, Random(), plan, folder, lambda _: nullcontext())
    print(result)
    assert result.acknowledged
    assert result.violations[trial.NO_LOSS] == result.violations[trial.NO_SPLIT_BRAIN] == []


def disk(target: str, options: str = "") -> steps.Step:
    """Put another target of the device mapper below /data."""
    table = f"0 $(blockdev --getsz /dev/vdb) {target} /dev/vdb 0 {options}"
    return shell(f'dmsetup load data --table "{table}" && dmsetup resume --nolockfs data')


def test_the_machine_keeps_cloud_init_apparmor_and_its_time_service() -> None:
    units = "cloud-final apparmor systemd-timesyncd pgha-firewall"
    assert bed.on(VM, f"systemctl is-active {units}").split() == ["active"] * 4
    assert bed.on(VM, "which cloud-init chronyd firewalld", check=False) == "/usr/bin/cloud-init"
    assert bed.on(VM, "ip route show default") == ""


def test_the_watchdog_resets_a_primary_whose_patroni_hangs(tmp_path: Path) -> None:
    boot = boot_id()
    survive(
        tmp_path,
        shell(f"{steps.KEEP_FROZEN} kill -STOP {steps.PATRONI}"),
        lambda *_: require_return(boot),
    )


def test_a_power_failure_loses_the_page_cache_and_no_commit(tmp_path: Path) -> None:
    boot = boot_id()
    cut = in_order(shell("echo cached >/root/unwritten"), power("kill"))
    survive(tmp_path, cut, in_order(power("start"), lambda *_: require_return(boot)))
    assert bed.on(VM, "cat /root/unwritten", check=False) != "cached"


def test_the_oom_killer_ends_the_session_and_not_patroni() -> None:
    patroni = bed.on(VM, f"echo {steps.PATRONI}")
    greedy = ", ".join(f"repeat(repeat('{number}', 1 << 16), 14000)" for number in range(4))
    query = f"SELECT num_nulls({greedy})"
    bed.on(VM, "psql -X", check=False, stdin=query, user="postgres", timeout=BOOT_SECONDS)
    killed = r"dmesg | grep -oP 'Killed process \d+ \K\S+' | sort -u"
    # The machine may not answer while it is out of memory.
    assert bed.wait_until("the kill", lambda: bed.on(VM, killed, check=False)) == "(postgres)"
    assert bed.on(VM, f"echo {steps.PATRONI}") == patroni


def test_a_running_primary_gets_its_watchdog_as_the_plan_says() -> None:
    """It begins as version 0.2 has left it."""
    bed.on(VM, "systemctl stop patroni pgha-watchdog && modprobe -r softdog")
    bed.on(VM, "sed -Ei '/^  (device|safety_margin):/d' /etc/patroni/config.yml")
    bed.on(VM, "systemctl start patroni")
    make_primary()
    assert "warning: node2 has no watchdog" in described()["watchdog"]
    patroni = bed.on(VM, f"echo {steps.PATRONI}")
    run = states.deploy_with_machine("--limit", VM, "--data=phases=system,patroni")
    assert "resets the primary's host if Patroni hangs for 43 s\n    node2" in run.stderr
    assert "ok: armed on node2" in described()["watchdog"]
    assert bed.on(VM, f"echo {steps.PATRONI}") == patroni


def test_the_watchdog_spares_a_primary_whose_etcd_hangs(tmp_path: Path) -> None:
    def signal_etcd(name: str) -> steps.Step:
        return lambda target, _: shell(f"{steps.KEEP_FROZEN} systemctl kill -s {name} etcd")(
            target, target.names("etcd")
        )

    boot = boot_id()
    survive(tmp_path, signal_etcd("STOP"), signal_etcd("CONT"), 2 * BEYOND_TTL)
    assert boot_id() == boot


DISTURBANCES = {
    "lossy_network": (
        shell("tc qdisc add dev eth0 root netem delay 100ms 20ms loss 5%"),
        shell("tc qdisc replace dev eth0 root pfifo && tc qdisc del dev eth0 root"),
    ),
    "slow_disk": (disk("delay", "200"), disk("linear")),
}


@pytest.mark.parametrize("name", DISTURBANCES)
def test_a_disturbed_primary_loses_no_commit(name: str, tmp_path: Path) -> None:
    survive(tmp_path, *DISTURBANCES[name], BEYOND_TTL)


def test_a_replica_takes_over_when_the_disk_fails(tmp_path: Path) -> None:
    survive(tmp_path, disk("flakey", "0 600 1 error_writes"), reboot)
