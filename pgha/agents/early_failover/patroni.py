"""This host's Patroni."""

import ssl

from ..common import patroni
from ..common.keys import integer
from .settings import Settings
from .votes import Rank

ANSWER_SECONDS = 1


def rank(settings: Settings) -> Rank | None:
    """Return this member's rank as a successor, or None if Patroni would not promote it now."""
    context = ssl.create_default_context(cafile=settings.patroni["etcd3"]["cacert"])
    endpoint = f"{settings.address}:{settings.api_port}"
    status = patroni.get(endpoint, "/patroni", context, ANSWER_SECONDS)
    tags, wal = status.get("tags", {}), status.get("xlog", {})
    priority = 0 if tags.get("nofailover") else integer(tags.get("failover_priority"), 1)
    is_replica = (status.get("state"), status.get("role")) == ("running", "replica")
    if not is_replica or priority <= 0 or status.get("watchdog_failed"):
        return None
    return Rank(max(wal["received_location"] or 0, wal["replayed_location"] or 0), priority)
