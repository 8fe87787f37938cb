"""pgha-claim lets only one cluster write to a stanza in a bucket."""

import os
import re
import time

import pytest

from tests.support.rendered import text_of
from tests.support.stubs import Host

SCRIPT, HELD = "/usr/local/bin/pgha-claim", "/run/postgresql/pgha-claim-held"
# The file `claim` is in the newest of three archives. `status` is that of reading it.
PGBACKREST = """[ ! -e ~/down ] || exit 39
for last; do :; done
case $* in
    *repo-ls*) printf '%s\\n' 17-9 18-10 16-1 archive.info ;;
    *repo-get*/18-10/*) [ ! -e ~/status ] || exit "$(cat ~/status)"; cat ~/claim ;;
    *archive-push*) [ ! -e ~/read-only ] && cp "$last" ~/claim ;;
    *) exit 1 ;;
esac"""


@pytest.fixture
def host(tmp_path):
    host, script = Host(tmp_path), text_of("debian", "node4", SCRIPT)
    host.install(SCRIPT, script)
    host.write(re.findall(r"own=\$\(cat (\S+)\)", script)[0], "ours")
    host.path("/run/postgresql").mkdir(parents=True)
    host.stub("pgbackrest", PGBACKREST)
    return host


def claim(host, owner, age):
    host.write("claim", f"{owner} {time.time() - age:.0f} 10.9.0.1, 10.9.0.2\n")


def status(host, action):
    return host.run(SCRIPT, action).returncode


def owner(host):
    return host.path("claim").read_text().split()[0]


def test_a_stanza_without_a_claim_is_claimed(host):
    assert (status(host, "hold"), owner(host)) == (0, "ours")


@pytest.mark.parametrize(("age", "writes"), [(0, 0), (60, 1)])
def test_only_an_old_claim_is_written_again(host, age, writes):
    claim(host, "ours", age)
    assert (status(host, "renew"), len(host.calls("archive-push"))) == (0, writes)


@pytest.mark.parametrize("age", [0, 86400])
def test_a_member_never_replaces_the_claim_of_another_cluster(host, age):
    assert status(host, "hold") == 0
    claim(host, "theirs", age)
    assert (status(host, "renew"), status(host, "hold"), owner(host)) == (2, 2, "theirs")
    host.write("down")
    assert status(host, "hold") == 2


def test_a_member_writes_for_90_seconds_after_it_has_read_its_claim(host):
    assert status(host, "hold") == 0
    host.write("down")
    assert status(host, "hold") == 0
    os.utime(host.path(HELD), (time.time() - 91,) * 2)
    assert status(host, "hold") == 1
    host.calls()
    assert (status(host, "hold"), host.calls()) == (1, []), "each segment would wait for a timeout"


def test_a_claim_that_cannot_be_read_or_written_is_not_held(host):
    claim(host, "theirs", 0)
    host.write("status", "39")
    assert (status(host, "hold"), owner(host)) == (1, "theirs")
    host.write("status", "95")  # another passphrase
    host.write("read-only")
    assert (status(host, "hold"), status(host, "other")) == (1, 1)


def test_a_deploy_sees_the_other_cluster_and_takes_over(host):
    claim(host, "theirs", 1000)
    assert re.fullmatch(r"(999|10\d\d) 10.9.0.1, 10.9.0.2\n", host.run(SCRIPT, "other").stdout)
    assert host.run(SCRIPT, "take", "restored").returncode == 0
    assert host.calls("--pg1-path=restored")
    assert (host.run(SCRIPT, "other").stdout, owner(host)) == ("", "ours")
