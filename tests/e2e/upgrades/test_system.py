"""From Debian 13 to forky, by replacing one host after the other under write load."""

import pytest

from tests.e2e.support import testbed as bed
from tests.e2e.support.upgrading import change_settings, pgha, writing
from tests.testbed import containers, image, system

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("cluster")]


def install_forky(name: str) -> None:
    forky = image.ensure_image(system.choose("forky"), is_hardened=True)
    bed.docker("rm", "--force", bed.container(name))
    containers.ensure_running(bed.NAME, [bed.HOSTS[name]], lambda _: forky)
    containers.ensure_reachable(bed.NAME, [*bed.HOSTS.values()])


def test_replace_every_host() -> None:
    change_settings(packages_source="distribution")  # the mirror of PGDG is for Debian 13 only
    primary = bed.primary()
    first, second = (name for name in bed.NODES if name != primary)
    bed.sql(primary, """\\c app
        CREATE TABLE names (name text PRIMARY KEY, code text COLLATE "C" UNIQUE);
        CREATE INDEX in_german ON names (name COLLATE "de-x-icu");""")  # fmt: skip
    assert "could change the order of public.in_german in app" in " ".join(pgha("check").split())
    with writing():
        install_forky(first)
        refusal = pgha("deploy", "--replaced-hosts", first, "-y", status=1)
        assert "ICU sorts public.in_german in app\n" in refusal
        bed.sql(primary, "\\c app\nDROP INDEX in_german")
        assert "Some hosts run Debian 14" in pgha("deploy", "--replaced-hosts", first, "-y")
        for name in (second, primary, "haproxy2", "haproxy", "pgbackrest"):
            if name == primary:
                pgha("switchover")
            install_forky(name)
            pgha("deploy", "--replaced-hosts", name, "-y")
    assert "The hosts run Debian 14" in pgha("deploy")
    pgha("check")
    bed.on(
        bed.primary(),
        "/usr/lib/postgresql/18/bin/pg_amcheck --install-missing -d app",
        user="postgres",
    )
