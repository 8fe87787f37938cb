"""Timing profiles: values for settings that have to fit together.

A profile applies to the settings that are None in group_data/all.py.
"""

from collections.abc import Mapping
from typing import Any

# fast: 20 s is the shortest TTL that Patroni accepts. The primary renews the leader lock in every
# loop, so after a host failure the lock expires within ttl - loop_wait to ttl. Patroni notices a
# crashed PostgreSQL within one loop. If etcd does not respond, Patroni gives up after
# loop_wait + 2 * retry_timeout = 13 s. The remaining 7 s are for failsafe mode: the primary has to
# reach its replicas before the lock expires.
# relaxed: for networks that are interrupted for seconds. etcd recommends an election timeout of ten
# times the round-trip time.
PROFILES: Mapping[str, Mapping[str, int]] = {
    "fast": {
        "patroni_ttl": 20,
        "patroni_loop_wait": 3,
        "patroni_retry_timeout": 5,
        "etcd_heartbeat_ms": 100,
        "etcd_election_ms": 1000,
        "haproxy_check_ms": 1000,
    },
    "relaxed": {
        "patroni_ttl": 45,
        "patroni_loop_wait": 10,
        "patroni_retry_timeout": 15,
        "etcd_heartbeat_ms": 300,
        "etcd_election_ms": 3000,
        "haproxy_check_ms": 2000,
    },
}


def apply(settings: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the settings with the values of the profile `cluster_timing` instead of None."""
    timing = settings.get("cluster_timing")
    profile = PROFILES.get(timing, {}) if isinstance(timing, str) else {}
    unset = {name for name in profile if name in settings and settings[name] is None}
    return {**settings, **{name: profile[name] for name in unset}}
