"""Usage: pgha-early-failover ACTION

run HANGS FAILOVER   the service
pre-promote          succeed when this member may be promoted
pre-promote test     print "ready" if that could work without the service
position             print where this member's WAL ends; that needs neither etcd nor PostgreSQL
position test        print how that differs from what PostgreSQL and the primary have

HANGS is "replace" for a member that hangs, or only "report". FAILOVER is "early", or "late" to wait
for the TTL of the leader lock.
"""

import sys

from . import pre_promote

if __name__ == "__main__":
    if sys.argv[1:] == ["pre-promote"]:
        sys.exit(pre_promote.main())
    from . import dcs, position, service, settings  # only here, since writes wait for pre-promote

    match sys.argv[1:]:
        case ["run", hangs, failover]:
            service.main(failover == "early", hangs == "replace")
        case ["pre-promote", "test"]:
            dcs.Dcs(settings.load())
            print(pre_promote.READY)
        case ["position"]:
            sys.exit(position.main(settings.load()))
        case ["position", "test"]:
            print(position.defect(settings.load()))
        case _:
            sys.exit(__doc__)
