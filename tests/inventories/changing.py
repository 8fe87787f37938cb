"""The hosts of fake.py with a cluster that grows or shrinks: see tests/support/changing.py."""

import os as _os

from tests.inventories import fake as _fake
from tests.support import changing as _changing
from tests.support import simulation as _simulation

_simulation.install(_os.environ["PGHA_SIMULATION"], _changing.Changing)
etcd, postgres = _fake.etcd, _fake.postgres
haproxy, pgbackrest = _fake.haproxy, _fake.pgbackrest
