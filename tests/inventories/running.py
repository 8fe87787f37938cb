"""The hosts of fake.py with a running cluster. PGHA_SIMULATION has its state: see simulation.py.

PGHA_APPLIED has the settings in which the records of its hosts differ from this run, as JSON.
"""

import json as _json
import os as _os
from dataclasses import replace as _replace

from tests.inventories import fake as _fake
from tests.support import simulation as _simulation


class _Deployed(_simulation.Simulation):
    def HostRecord(self, host, **arguments):
        usual = super().HostRecord(host, **arguments)
        applied = _json.loads(_os.environ.get("PGHA_APPLIED", "{}"))
        return _replace(usual, settings={**usual.settings, **applied})


_simulation.install(_os.environ["PGHA_SIMULATION"], _Deployed)
etcd, postgres = _fake.etcd, _fake.postgres
haproxy, pgbackrest = _fake.haproxy, _fake.pgbackrest
