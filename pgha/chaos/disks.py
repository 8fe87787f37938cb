"""Disks that hang, fail and fill up: file systems on loop devices, for test hosts only."""

from collections.abc import Sequence
from typing import NamedTuple

from pgha.chaos.steps import Step, in_order, one_by_one, power, shell
from pgha.chaos.target import Target

UNIT_FILE, SCRIPT = "/etc/systemd/system/test-disks.service", "/usr/local/sbin/test-disks"
UNIT = f"""[Unit]
DefaultDependencies=no
Before=local-fs.target systemd-journal-flush.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -e {SCRIPT}
[Install]
WantedBy=sysinit.target"""
# A container has no device nodes. The first start copies the directory to the new file system.
MOUNT = """mknod /dev/loop-control c 10 237
for number in $(seq 0 255); do mknod /dev/loop$number b 7 $number; done
disk() {
    test -e $1.img || mkfs.ext4 -q -m 0 -E root_owner=$(stat -c %u:%g $1) -d $1 $1.img $2
    mount -o loop $1.img $1
    rm -rf $1/lost+found
}"""
INSTALL = "command -v mkfs.ext4 || apt-get install -y -q e2fsprogs"
OWN = "findmnt -rn -o SOURCE,TARGET | sed -n 's|^/dev/loop[0-9]* ||p'"
THAW = f"for path in $({OWN}); do fsfreeze --unfreeze $path 2>/dev/null; done; true"
# A container cannot be removed while one of its disks hangs, so that ends by itself.
HANG_SECONDS = 180
FAILED = "/run/test-disk-failed"
# EXT4_IOC_SHUTDOWN, without a flush: each access fails until the next mount.
SHUT_DOWN = 'open(my $disk, "<", shift); ioctl($disk, 0x8004587d, $how = pack("L", 2)) or die $!'


class Disk(NamedTuple):
    """A directory that gets a file system of its own on the hosts of a group."""

    group: str
    path: str
    size: str

    def faults(self) -> dict[str, Step]:
        """Return the step that begins each of its faults. `repair` ends them."""
        filler, path = f"{self.path}/filler", self.path
        timer = f"systemd-run --quiet --collect --unit=test-thaw --on-active={HANG_SECONDS}"
        return {
            "hangs": self._shell(f"{timer} sh {SCRIPT}-thaw; fsfreeze --freeze {path}"),
            "fails": self._shell(f"touch {FAILED}; perl -e '{SHUT_DOWN}' {path}"),
            "full": self._shell(f"fallocate -l {self.size} {filler}; ! cat /dev/zero >>{filler}"),
        }

    def _shell(self, command: str) -> Step:
        """Never act on a file system that the host shares with its machine."""
        return shell(f"{OWN} | grep -qx {self.path} || exit; {command}")


DATA, ETCD = Disk("postgres", "/data", "3G"), Disk("etcd", "/var/lib/etcd", "1G")
LOGS = Disk("haproxy", "/var/log", "256M")


def repair(target: Target, hosts: Sequence[str]) -> None:
    """End all faults of the disks. One that has failed needs a reboot."""
    empty = f"for path in $({OWN}); do rm -f $path/filler; done"
    for host in hosts:
        if target.output(host, f"systemctl stop test-thaw.timer; {THAW}; {empty}; ls {FAILED}"):
            in_order(power("kill"), power("start"))(target, [host])


def mount(target: Target, host: str, path: str) -> None:
    """Give a directory a small disk, until the host restarts."""
    target.control.shell(host, f"{INSTALL} && {{ {MOUNT}; disk {path} 64M; }}")


def provide(target: Target) -> None:
    """Give all hosts their disks, unless they have them. This restarts each host."""
    for host in target.cluster.hosts:
        disks = [f"disk {d.path} {d.size}" for d in (DATA, ETCD, LOGS) if d.group in host.groups]
        if disks and not target.control.shell(host.name, OWN):
            files = {SCRIPT: "\n".join([MOUNT, *disks]), f"{SCRIPT}-thaw": THAW, UNIT_FILE: UNIT}
            install = shell(
                "".join(f"cat >{path} <<'END'\n{text}\nEND\n" for path, text in files.items())
                + f"{INSTALL} && systemctl enable test-disks"
            )
            one_by_one(in_order(install, power("stop"), power("start")))(target, [host.name])
