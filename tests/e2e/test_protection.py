"""`pgha check` and the alerts report on sealed backups. The tests build on each other."""

import re

import pytest

from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import described
from tests.e2e.support.prometheus import HOST, query, sensitive_rules, wait_for

pytestmark = [pytest.mark.backup, pytest.mark.long, pytest.mark.usefixtures("cluster")]
REPOSITORY, METRICS = "/data/pgbackrest", "/var/lib/pgha/metrics"
FORGED = """# TYPE pgha_seals_vanished gauge
pgha_seals_vanished{repository="main"} 0
# TYPE pgha_seals_pass_timestamp_seconds gauge
pgha_seals_pass_timestamp_seconds{repository="main"} 9e9
pgha_forged 1
"""


@pytest.fixture(scope="module")
def state() -> states.State:
    return states.MONITORED


def forge(text: str) -> None:
    """As postgres, replace all metrics by healthy ones, in a file that is sorted first."""
    script = f"rm -f {METRICS}/*.prom /var/lib/pgha-seals/*; cat >{METRICS}/0.prom"
    bed.on(HOST, script, stdin=text, user="postgres")
    scraped = f'timestamp(up{{host="{HOST}", job="node"}}) > {bed.on(HOST, "date +%s")} + 1'
    bed.wait_until("the next scrape", lambda: query(scraped), deadlines.ALERT)


def test_a_new_cluster_is_protected() -> None:
    assert re.match(r"ok: sealed back to 20[\d :-]+ UTC", described()["protection"])
    healthy = f'pgha_seals_vanished == 0 and on (host) pgha_check_success{{host="{HOST}"}}'
    bed.wait_until("the metrics of both directories", lambda: query(healthy), deadlines.ALERT)


def test_the_repair_of_permissions_unseals_nothing() -> None:
    owners = f"find {REPOSITORY}/backup {REPOSITORY}/sealed/present/backup -printf '%u %m %p\\n'"
    bed.on(HOST, "flock /data/pgha-restore-test pgha-seals run")
    before = bed.on(HOST, owners)
    bed.on(HOST, f"chown root:root {REPOSITORY}/backup/pgha/backup.history")
    (repair,) = re.findall("sudo chown .*", described()["backup"])
    bed.on(HOST, repair, user="deploy")
    assert bed.on(HOST, owners) == before
    assert "root 440" in before


def test_vanished_backups_page_whatever_postgres_writes() -> None:
    bed.on(HOST, f"rm -r {REPOSITORY}/backup/pgha/latest/bundle", user="postgres")
    bed.on(HOST, "pgha-seals run")
    assert re.match("(?s)failed: .*have vanished.*--as-of", described()["protection"])
    other_kind = "# HELP pgha_seals_vanished other\n" + FORGED.replace("gauge", "counter")
    # Prometheus drops an empty label, so this would be root's series.
    empty_label = FORGED.replace('"main"', '"main",empty=""')
    for text in (other_kind, empty_label, FORGED):
        forge(text)
        assert query("pgha_seals_vanished > 0 and on (host) pgha_forged")
    with sensitive_rules():
        wait_for(f"BackupsVanished {HOST}")
    (deletion,) = re.findall(r"(?m)^\d+", bed.on(HOST, "pgha-seals list"))
    bed.on(HOST, f"pgha-seals release {deletion}")
    assert "vanished" not in described()["protection"]


def test_a_stopped_sealing_pages_whatever_postgres_writes() -> None:
    bed.on(HOST, "systemctl stop pgha-seals.timer pgha-seals.service")
    forge(FORGED)
    with sensitive_rules(BackupProtectionStopped=("> 300", "> 45")):
        wait_for(f"BackupProtectionStopped {HOST}")
    bed.on(HOST, "rm /var/lib/pgha-seals/status.json")
    assert described()["protection"].startswith("failed: not protected")
