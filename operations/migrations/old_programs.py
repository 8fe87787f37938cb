"""Up to 0.3: the programs on the members are not in folders with a digest.

The step that installs a program's successor removes it, since it runs until then.
"""

EARLY_FAILOVER = "/usr/local/lib/pgha-early-failover"
SITE_GUARD = "/usr/local/lib/pgha-site"
FINDINGS = "/usr/local/lib/pgha-findings"
REWIND_RELAY = "/usr/local/lib/pgha-rewind.py"
ALL = (EARLY_FAILOVER, SITE_GUARD, FINDINGS, REWIND_RELAY)
