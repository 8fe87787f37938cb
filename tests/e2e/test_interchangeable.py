"""Every member can serve every database, and no planned step loses a member or a person's work."""

import pytest

from tests.e2e.support import checks, deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.checks import broken
from tests.e2e.support.needs import alter, roles
from tests.e2e.support.upgrading import pgha

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]
DATA = "/data/pgdata"
LOCALE = "cp -r /usr/lib/locale/C.utf8 /usr/lib/locale/sv_SE.utf8", "rm -r /usr/lib/locale/sv_SE.*"


def test_a_switchover_avoids_a_member_without_the_locale_of_a_database():
    primary, (lacking, complete) = roles()
    with broken(primary, *LOCALE), broken(complete, *LOCALE):
        options = "TEMPLATE template0 LOCALE_PROVIDER libc LOCALE 'sv_SE.utf8'"
        bed.sql(primary, f"CREATE DATABASE swedish {options}")
        try:
            problem = f"{lacking} could not take over (host): database swedish needs the locale sv"
            assert problem in checks.described()["failover"]
            assert problem in pgha("switchover", lacking, "-y", status=1)
            assert bed.primary() == primary
            pgha("switchover", "-y")
            assert bed.primary() == complete
            pgha("switchover", lacking, "--force", "-y")
            assert "incompatible with operating system" in pgha("psql", "swedish", status=2)
        finally:
            bed.sql(bed.wait_until("a primary", bed.primary), "DROP DATABASE swedish")


def test_a_member_that_would_not_start_is_not_stopped():
    primary, (replica, _) = roles()
    wrong, started = alter("shared_preload_libraries", "gone"), "SELECT pg_postmaster_start_time()"
    before = [bed.sql(node, started) for node in bed.NODES]
    with broken(primary, *wrong), broken(replica, *wrong):
        reason = 'could not access file "gone"'
        results = checks.described()
        assert reason in results["configuration"]
        assert reason in results["failover"]
        for command in (("restart", replica), ("reboot", replica), ("switchover",)):
            assert reason in pgha(*command, "-y", status=1)
    assert [bed.sql(node, started) for node in bed.NODES] == before


@pytest.mark.parametrize("zone", ["Asia/Calcutta", "US/Eastern"])
def test_a_client_with_an_older_name_of_its_time_zone_logs_in(zone, monkeypatch):
    monkeypatch.setenv("PGTZ", zone)
    for port in (bed.RW, bed.RO, bed.POOLED):
        with bed.connect(port) as connection:
            assert connection.execute("SHOW timezone").fetchone() == (zone,)


def test_reinit_first_names_what_was_added():
    _, (replica, _) = roles()
    with broken(replica, f"ln -s /var/tmp {DATA}/notes", f"rm -f {DATA}/notes"):
        first = pgha("reinit", replica, "-y").splitlines()[0]
    assert first == f"Warning: {replica} may lose what was added to {DATA}: notes -> /var/tmp."
    bed.wait_until("a healthy cluster", bed.healthy, deadlines.REJOIN)
