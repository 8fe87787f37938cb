"""The sizes of the databases, from a real PostgreSQL to the status and the metrics."""

import os
import subprocess
import time

import pytest

from pgha.agents.findings import metrics, sizes
from pgha.agents.findings.model import SIZES, Settings
from pgha.facts.findings import DatabaseSizes, Sizes
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [needs_postgres, pytest.mark.slow]
ODD = '<b>"a\\\n'


def read(file):
    command = str(DatabaseSizes().command()).replace(SIZES, str(file))
    output = subprocess.check_output(["sh", "-c", command], text=True)
    return DatabaseSizes().process(output.splitlines())


def test_the_last_measurement_is_reported_while_postgresql_answers(monkeypatch):
    with running_server() as server:
        file = server.home / "sizes.json"
        monkeypatch.setattr(sizes, "SIZES", str(file))
        settings = Settings(str(server.data), str(server.home), server.port, "", 0, {}, {}, {})
        server.sql('CREATE ROLE root SUPERUSER LOGIN; CREATE DATABASE "<b>""a\\\n"')
        assert sizes.measure(settings)
        size = int(server.sql("SELECT max(pg_database_size(oid)) FROM pg_database WHERE oid > 5"))
        os.utime(file, (0, time.time() - 100))
        found = read(file)
        assert ([*found.databases], found.databases[ODD]) == ([ODD, "postgres"], size)
        assert 100 <= found.age < 160
        assert rf'{{datname="<b>\"a\\\n"}} {size}' in metrics.size_text(sizes.last())

        server.sql("ALTER ROLE root NOLOGIN")
        assert not sizes.measure(settings)
        assert (read(file), sizes.last()) == (Sizes({}), {})
