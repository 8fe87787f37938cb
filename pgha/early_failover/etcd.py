"""Transactions of etcd, through its JSON gateway and with Patroni's login."""

import json
import ssl
from base64 import b64decode, b64encode
from collections.abc import Mapping
from http import HTTPStatus
from http.client import HTTPSConnection
from typing import Any

from .protocol import CONFIG, LOCK, MEMBERS, SYNC, VOTES, Key, Keys, Transaction

TIMEOUT_SECONDS = 1.0


class Etcd:
    """A connection to one member of etcd. Any failure raises OSError or HTTPException."""

    def __init__(self, patroni: Mapping[str, Any], endpoint: str) -> None:
        settings = patroni["etcd3"]
        context = ssl.create_default_context(cafile=settings["cacert"])
        context.load_cert_chain(settings["cert"], settings["key"])
        self._prefix = f"{patroni['namespace']}{patroni['scope']}/"
        self._connection = HTTPSConnection(endpoint, timeout=TIMEOUT_SECONDS, context=context)
        self._headers: dict[str, str] = {}
        login = {"name": settings["username"], "password": settings["password"]}
        self._headers["Authorization"] = self._post("auth/authenticate", login)["token"]

    def read(self) -> Keys:
        """Return the current keys. A member without a quorum does not answer."""
        ranges = [{"key": self._key(name)} for name in (LOCK, SYNC, CONFIG)]
        ranges += [
            {"key": self._key(folder), "range_end": self._key(f"{folder[:-1]}0")}  # "0" follows "/"
            for folder in (MEMBERS, VOTES)
        ]
        answer = self._post("kv/txn", {"success": [{"request_range": each} for each in ranges]})
        return Keys(
            {
                _decode(item["key"]).removeprefix(self._prefix): Key(
                    _decode(item.get("value", "")), int(item["mod_revision"])
                )
                for response in answer["responses"]
                for item in response["response_range"].get("kvs", [])
            }
        )

    def commit(self, transaction: Transaction, keys: Keys) -> bool:
        """Return whether etcd has applied a transaction that was decided from `keys`."""
        compare = [
            {"key": self._key(name), "target": "MOD", "mod_revision": keys[name].revision}
            for name in transaction.unchanged
        ]
        changes = [
            {"request_delete_range": {"key": self._key(name)}}
            if value is None
            else {"request_put": {"key": self._key(name), "value": _encode(value)}}
            for name, value in transaction.changes.items()
        ]
        return bool(self._post("kv/txn", {"compare": compare, "success": changes}).get("succeeded"))

    def _key(self, name: str) -> str:
        return _encode(self._prefix + name)

    def _post(self, path: str, request: Mapping[str, Any]) -> dict[str, Any]:
        self._connection.request("POST", f"/v3/{path}", json.dumps(request).encode(), self._headers)
        response = self._connection.getresponse()
        text = response.read().decode()
        if response.status != HTTPStatus.OK:
            raise ConnectionError(text.strip())
        return dict(json.loads(text))


def _encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def _decode(text: str) -> str:
    return b64decode(text).decode()
