"""Timeouts of the end-to-end tests in seconds, generous enough for slow machines.

They only end a test that hangs. tests/bench/ measures durations.
"""

TESTBED_UP = 1200  # may build and boot a virtual machine
DEPLOY = 600
EMULATED_DEPLOY = 3600  # to a virtual machine without KVM
COMMAND = 120
INSTALL = 600
SERVICE_BACK = 120
FAILOVER = 120  # patroni_ttl is 20 s; the rest is for a slow machine
REJOIN = 300
FAR_REWIND = 900  # pg_rewind on three members, through the slow link between two sites
POSITIONS = 60  # an idle primary completes its last page of WAL within 15 s
ARCHIVED = 120
ALERT = 900  # some rules wait five minutes before their alert fires
