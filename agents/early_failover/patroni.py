"""This host's Patroni."""

import json
import ssl
from contextlib import closing
from http.client import HTTPException, HTTPSConnection

from .settings import Settings
from .votes import Rank

ANSWER_SECONDS = 1


def rank(settings: Settings) -> Rank | None:
    """Return this member's rank as a successor, or None if Patroni would not promote it now."""
    try:
        context = ssl.create_default_context(cafile=settings.patroni["ctl"]["cacert"])
        endpoint = settings.address, settings.api_port
        with closing(HTTPSConnection(*endpoint, timeout=ANSWER_SECONDS, context=context)) as api:
            api.request("GET", "/patroni")
            status = json.load(api.getresponse())
    except (OSError, HTTPException, ValueError):
        return None
    tags, wal = status.get("tags", {}), status.get("xlog", {})
    priority = 0 if tags.get("nofailover") else int(tags.get("failover_priority", 1))
    is_replica = (status.get("state"), status.get("role")) == ("running", "replica")
    if not is_replica or priority <= 0 or status.get("watchdog_failed"):
        return None
    return Rank(max(wal["received_location"] or 0, wal["replayed_location"] or 0), priority)
