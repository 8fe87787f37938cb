"""The hosts of running.py, on which the main program of a task fails: see faults.py."""

import os as _os

from tests.inventories import fake as _fake
from tests.support import faults as _faults

_faults.install(_os.environ["PGHA_SIMULATION"])
etcd, postgres = _fake.etcd, _fake.postgres
haproxy, pgbackrest = _fake.haproxy, _fake.pgbackrest
