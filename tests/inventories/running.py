"""The hosts of fake.py with a running cluster. PGHA_SIMULATION has its state: see simulation.py."""

import os as _os

from tests.inventories import fake as _fake
from tests.support import simulation as _simulation

_simulation.install(_os.environ["PGHA_SIMULATION"])
etcd, postgres = _fake.etcd, _fake.postgres
haproxy, pgbackrest = _fake.haproxy, _fake.pgbackrest
