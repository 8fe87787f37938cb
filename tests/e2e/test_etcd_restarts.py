"""A restart of an etcd member never makes Patroni give up the leader lock."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

pytestmark = pytest.mark.long

# Patroni's own client renews a lease without a pause, so each restart meets a request.
RENEW = """
import logging, os
from patroni.config import Config
from patroni.dcs import get_dcs
logging.disable()
dcs, renewals = get_dcs(Config("/etc/patroni/config.yml")), 0
while not os.path.exists("/run/restarts-done"):
    try:
        dcs.retry(dcs._do_refresh_lease, True)
        renewals += 1
    except Exception as error:
        print(repr(error))
print("renewed" if renewals > 100 else renewals)
"""
HEALTHY = "/usr/local/sbin/pgha-etcdctl endpoint health --cluster >/dev/null 2>&1 && echo yes"


def test_no_renewal_of_a_lease_fails(cluster):
    primary, started = bed.primary(), "SELECT pg_postmaster_start_time()"
    before = bed.sql(primary, started)
    with ThreadPoolExecutor() as pool:
        client = pool.submit(bed.on, primary, "python3", stdin=RENEW, timeout=deadlines.DEPLOY)
        try:
            for node in bed.NODES * 4:
                bed.on(node, "systemctl restart etcd")
                bed.wait_until("a healthy etcd", lambda: bed.on(primary, HEALTHY, check=False))
        finally:
            bed.on(primary, "touch /run/restarts-done")
        assert client.result() == "renewed"
    assert bed.sql(primary, started) == before
