"""Patroni's REST API."""

import json
import ssl
from contextlib import closing
from http.client import HTTPException, HTTPSConnection
from typing import Any


def get(endpoint: str, path: str, context: ssl.SSLContext, seconds: float) -> dict[str, Any]:
    """Return a member's answer, or {}."""
    try:
        with closing(HTTPSConnection(endpoint, timeout=seconds, context=context)) as connection:
            connection.request("GET", path)
            return dict(json.load(connection.getresponse()))
    except (OSError, HTTPException, ValueError, TypeError):
        return {}
