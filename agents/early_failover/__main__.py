"""Usage: pgha-early-failover ACTION

run PATRONI_CONFIG HANGS FAILOVER   the service
pre-promote                         succeed when this member may be promoted

HANGS is "replace" for a member that hangs, or only "report". FAILOVER is "early", or "late" to wait
for the TTL of the leader lock.
"""

import sys

from . import pre_promote

if __name__ == "__main__":
    if sys.argv[1:] == ["pre-promote"]:
        sys.exit(pre_promote.main())
    if sys.argv[1:2] != ["run"]:
        sys.exit(__doc__)
    from . import service  # only here: writes wait for pre-promote, so it imports little

    service.main(sys.argv[2:])
