"""An intruder destroys what it can on the repository host, and docs/break-in.md leads back.

The tests build on each other.
"""

import re
import time

import pytest

from pgha.chaos import disks
from tests.e2e.support import break_in, deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.break_in import HOME, PAGE, Before, Cluster, addresses
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import writing
from tests.e2e.support.restores import REPOSITORY
from tests.testbed.hosts import gateway

pytestmark = [pytest.mark.backup, pytest.mark.long]
OLD, NEW = Cluster("shop", ["node1", "node2"]), Cluster("shop2", ["node3"])
HOST, CANARY, DISK_MIB = "pgbackrest", "/root/canary", 256
READER = {"name": "staging", "address": "192.0.2.99", "key": "ssh-ed25519 AAAA"}

# It opens each file before root seals it, and writes to all of them when the attack begins.
KEEP_OPEN = f"""import contextlib, os, time
files = {{}}
while not os.path.exists("/var/tmp/attack"):
    for folder, _, names in os.walk("{REPOSITORY}"):
        for path in (os.path.join(folder, name) for name in names):
            with contextlib.suppress(OSError):
                if (inode := os.stat(path).st_ino) not in files:
                    files[inode] = os.open(path, os.O_WRONLY)
    time.sleep(0.2)
for file in files.values():
    os.write(file, b"destroyed")
    os.ftruncate(file, 9)
with open("/var/tmp/written", "w") as result:
    result.write(str(len(files)))
"""
# The filter passes a deletion that has the name of another command.
THROUGH_THE_PROTOCOL = r"""cd ~postgres && cat >relabel <<'END' && chmod 755 relabel
#!/bin/bash
exec ssh "${@/repo-rm:remote/info:remote}"
END
runuser -u postgres -- pgbackrest --cmd-ssh=$PWD/relabel --recurse repo-rm archive/shop/$1"""
OVERWRITE = """find . -type f | while read -r file; do
    chmod u+w "$file"; echo destroyed 1<>"$file"; truncate -s 0 "$file"; touch -d 2001-01-01 "$file"
done"""
FORGE = """cd backup/shop; last=$(ls -d 2*F | tail -n 1)
for label in 20010101-000000F 20990101-000000F; do
    cp -r $last $label; find $label -exec touch -d ${label%-*} {} +
done"""
EXPIRE = (
    "pgbackrest --stanza=shop expire --repo1-retention-full-type=count --repo1-retention-full=1"
)
REPLACE = """find archive backup -type f {} | while read -r file; do
    echo destroyed >"$file.new"; touch -d 2001-01-01 "$file.new"; mv -f "$file.new" "$file"
done"""
LINKS = f"""rm -rf archive backup sealed; mkdir -p archive/shop backup
ln -s {CANARY} backup/shop; ln -s {CANARY}/file archive/shop/archive.info
ln -s {CANARY} archive/shop/18-1; mkfifo archive/shop/archive.info.copy"""
# This is sealed, and then belongs to root.
FILL = "head -c 100M /dev/urandom >archive/shop/filler"
# It holds a lock, excludes the group with an ACL, hides the seals, and keeps the disk full.
STAY = f"""import contextlib, fcntl, os, struct, time
os.chdir("{REPOSITORY}")
fcntl.flock(os.open("sealed", os.O_RDONLY), fcntl.LOCK_EX)
entries = [(1, 7, -1), (2, 0, 4242), (4, 0, -1), (16, 5, -1), (32, 0, -1)]
acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *each) for each in entries)
os.setxattr(".", "system.posix_acl_access", acl)
while True:
    with contextlib.suppress(OSError):
        os.chmod(".", 0o700)
        os.rename("sealed", "hidden")
        os.makedirs("sealed/present")
    os.system("cat /dev/zero >>filler; while mkdir $(date +%s%N); do :; done; : >/var/tmp/full")
    time.sleep(1)
"""
SABOTAGE = f"""pgbackrest stop; echo destroyed >/etc/pgbackrest.conf
echo "* * * * * chmod 0 {REPOSITORY}" | crontab -"""
AS_A_READER = """rm -rf archive backup sealed; cd ~/requests
for number in $(seq 10 21); do touch 1-17000000$number; done; mkdir 1-1700000099"""


def as_user(user: str, script: str) -> None:
    """Run a part of the attack, of which much fails. Then let root's next pass see the result."""
    script = f"cd {REPOSITORY} || exit; exec 2>&1\n{script}"
    print(bed.on(HOST, script, check=False, user=user)[-600:])
    bed.on(HOST, "timeout 60 pgha-seals run")


def leave_running(user: str, program: str) -> None:
    bed.on(HOST, f"cat >/var/tmp/{user}.py", stdin=program, user=user)
    bed.on(HOST, f"setsid python3 /var/tmp/{user}.py >/dev/null 2>&1 </dev/null &", user=user)


def attack() -> None:
    node = OLD.leader()
    bed.on(HOST, "touch /var/tmp/attack")
    written = bed.wait_until("the writes", lambda: bed.on(HOST, "cat /var/tmp/written", False))
    assert int(written) > 0
    for user in ("postgres", "pgha-reader"):
        as_user(user, OVERWRITE)
    bed.sql(node, "CREATE TABLE after_the_break_in ()")
    as_user("postgres", "pgbackrest --stanza=shop --type=full backup")
    for script in (FORGE, REPLACE.format("-name '*.zst'"), EXPIRE):
        as_user("postgres", script)
    (archive,) = re.findall(r"\d+-1", bed.on(HOST, f"ls {REPOSITORY}/archive/shop"))
    bed.on(node, THROUGH_THE_PROTOCOL.replace("$1", archive))
    assert archive not in bed.on(HOST, f"ls {REPOSITORY}/archive/shop")
    for script in (REPLACE.format(""), LINKS, FILL, "mv sealed renamed", SABOTAGE):
        as_user("postgres", script)
    as_user("pgha-reader", AS_A_READER)
    leave_running("pgha-reader", "import signal; signal.pause()")
    leave_running("postgres", STAY)
    bed.wait_until("a full disk", lambda: bed.on(HOST, "ls /var/tmp/full", check=False))
    assert "No space left" in bed.on(HOST, f"mkdir {REPOSITORY}/by-root 2>&1", check=False)


@pytest.fixture(scope="module")
def before() -> Before:
    """Deploy and attack a cluster. Returns a time before the attack, and the rows until then."""
    states.enter_installed(PGHA_SHARED="1")
    # A disk without blocks for root, as with XFS.
    disk = f"{{ {disks.MOUNT}; disk {REPOSITORY} {DISK_MIB}M; }}"
    prepare = f"mkdir -p {REPOSITORY} {CANARY} && echo secret >{CANARY}/file"
    install = "apt-get install -y -q --no-install-recommends e2fsprogs cron"
    bed.on(HOST, f"{prepare} && {install} && {disk}", timeout=deadlines.INSTALL)
    assert bed.on(HOST, disks.OWN) == REPOSITORY
    bed.on(HOST, "systemctl start cron")
    OLD.new("pgha new shop", addresses([HOST]))
    OLD.configure(clone_readers=[READER])
    OLD.run("pgha deploy -y")
    with writing(OLD, OLD.proxy) as writes:
        leave_running("postgres", KEEP_OPEN)
        break_in.plant(OLD)
        result = break_in.archived(OLD, writes, seconds=60)
        attack()
    for node in OLD.nodes:
        bed.on(node, "systemctl kill -s KILL patroni; rm -rf /data/pgdata", check=False)
    bed.docker("kill", bed.container("node2"))  # node1 stays, and is the intruder's
    return result


def test_the_quarantine_needs_neither_the_members_nor_postgres(before: Before) -> None:
    assert "vanished before" in bed.on(HOST, "sudo pgha-seals list")
    NEW.new(printed(PAGE, "pgha new"), addresses(NEW.nodes))
    key = bed.on(HOST, "cut -d' ' -f1,2 /etc/ssh/ssh_host_ed25519_key.pub")
    source = printed(PAGE, "clone_source = {").replace("192.0.2.41", addresses([HOST]))
    NEW.add_setting(source.replace("ssh-ed25519 AAAA…", key))
    HOME.run(printed(PAGE, "shop2 deploy"))
    (readers,) = re.findall(r"clone_readers = .*", HOME.refused(printed(PAGE, "--preview")))
    OLD.add_setting(readers)
    began = time.time()
    for _ in range(2):
        HOME.run(f"{printed(PAGE, 'shop quarantine').strip()} --confirm shop")
    logins = f"journalctl -t sshd -t sshd-session --since @{began:.0f}"
    control_machine = gateway(bed.NAME).replace("/32", " ")
    assert control_machine in bed.on(HOST, logins)
    assert control_machine not in bed.on("node1", logins)
    assert bed.on(HOST, "pgrep -a -u postgres,pgha-reader", check=False) == ""
    login = f"ssh {addresses([HOST])} true && echo yes"
    assert bed.on("node1", login, check=False, user="postgres") == ""


def test_the_clone_lets_no_client_in_before_the_review(before: Before) -> None:
    break_in.require_stop_for_the_review(OLD, NEW, before[0])


def test_every_row_that_was_archived_a_minute_before_is_back(before: Before) -> None:
    break_in.require_rows_after_the_review(OLD, NEW, *before)
    assert bed.sql("node3", "SELECT to_regclass('after_the_break_in')") == ""


def test_nothing_that_was_planted_runs(before: Before) -> None:
    break_in.require_that_nothing_planted_runs(NEW)
    assert bed.on(HOST, f"stat -c '%U:%G %h %s' {CANARY}/*") == "root:root 1 7"
    bed.wait_until("cron's refusal", lambda: "expired" in bed.on(HOST, "journalctl -u cron"))


def test_no_old_secret_opens_anything(before: Before) -> None:
    break_in.require_that_no_old_secret_works(OLD, NEW)
    login = f"ssh -o StrictHostKeyChecking=no {NEW.proxy} true 2>&1"
    assert "Permission denied" in bed.on("node1", login, check=False, user="postgres")


def test_the_new_cluster_is_healthy_and_serves_clients(before: Before) -> None:
    break_in.let_clients_in(NEW)
