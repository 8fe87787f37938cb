"""Transactions of etcd, through its JSON gateway and with Patroni's login."""

import json
import socket
import ssl
import time
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from http import HTTPStatus
from http.client import HTTPException, HTTPResponse, HTTPSConnection
from threading import Lock, Thread
from typing import Any

from .keys import CONFIG, GATE, LOCK, MEMBERS, SWITCHOVER, SYNC, VOTES, Key, Keys, Transaction

# A request that etcd has passed on to a lost leader is never answered, so waiting is short. It gets
# longer while etcd is slow, or no request would succeed. Only a write waits for etcd's disks.
LEAST_SECONDS, MOST_SECONDS = {"read": 1.0, "write": 2.0}, 10.0


class EtcdError(Exception):
    """etcd has not answered, or has refused a request."""


class Etcd:
    """A client of etcd, which threads can share. After an EtcdError, it has to connect again.

    + on_change: called from another thread when the lock, a vote or a key of the gate changes.
      `has_changed` is true from then until the next read. Without `on_change`, there is no watch:
      etcd logs a warning if a program ends while its watch is still connecting.
    """

    def __init__(self, on_change: Callable[[], object] | None = None) -> None:
        self._on_change, self._timeouts, self._lock = on_change, dict(LEAST_SECONDS), Lock()
        self._prefix, self._headers = "", dict[str, str]()
        self._connections: list[HTTPSConnection] = []
        self.has_changed = False

    @property
    def is_connected(self) -> bool:
        return bool(self._connections)

    def connect(self, patroni: Mapping[str, Any], endpoint: str, context: ssl.SSLContext) -> None:
        settings = patroni["etcd3"]
        with self._lock:
            self._disconnect()
            self._prefix, self._headers = f"{patroni['namespace']}{patroni['scope']}/", {}
            self._connections = [HTTPSConnection(endpoint, context=context) for _ in range(2)]
            watch = self._connections[1]
        login = {"name": settings["username"], "password": settings["password"]}
        self._headers = {"Authorization": self._post("auth/authenticate", login)["token"]}
        if self._on_change:
            Thread(target=self._watch, args=[watch, self._on_change], daemon=True).start()

    def read(self, *more: str) -> Keys:
        """Return the current keys. A member without a quorum does not answer."""
        self.has_changed = False
        ranges = [{"key": self._key(name)} for name in (LOCK, SYNC, CONFIG, SWITCHOVER, *more)]
        ranges += [
            {"key": self._key(folder), "range_end": self._key(f"{folder[:-1]}0")}  # "0" follows "/"
            for folder in (MEMBERS, VOTES, GATE)
        ]
        answer = self._post("kv/txn", {"success": [{"request_range": each} for each in ranges]})
        return Keys(
            {
                _decode(item["key"]).removeprefix(self._prefix): Key(
                    _decode(item.get("value", "")),
                    int(item["mod_revision"]),
                    int(item.get("lease", 0)),
                    int(item["create_revision"]),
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
            else {"request_put": self._put(name, value, transaction.lease if name == LOCK else 0)}
            for name, value in transaction.changes.items()
        ]
        answer = self._post("kv/txn", {"compare": compare, "success": changes}, "write")
        return bool(answer.get("succeeded"))

    def revoke(self, lease: int) -> None:
        self._post("kv/lease/revoke", {"ID": lease}, "write")

    def _watch(self, connection: HTTPSConnection, on_change: Callable[[], object]) -> None:
        """Report changes until the connection ends. The service also polls, but that is slower."""
        # In the order of the alphabet, these are all keys but those that change in each loop.
        keys = {"key": self._key(VOTES), "range_end": self._key(f"{LOCK}\0")}
        with suppress(OSError, HTTPException, ValueError), closing(connection):
            for line in self._request(connection, "watch", {"create_request": keys}):
                self.has_changed |= b'"events"' in line
                on_change()

    def _put(self, name: str, value: str, lease: int) -> dict[str, object]:
        return {"key": self._key(name), "value": _encode(value), "lease": lease}

    def _key(self, name: str) -> str:
        return _encode(self._prefix + name)

    def _post(self, path: str, request: Mapping[str, Any], kind: str = "read") -> dict[str, Any]:
        with self._lock:
            if not self._connections:
                raise EtcdError("the connection is closed")
            connection, began = self._connections[0], time.monotonic()
            connection.timeout = self._timeouts[kind]
            try:
                if connection.sock:
                    connection.sock.settimeout(connection.timeout)
                return dict(json.load(self._request(connection, path, request)))
            except (OSError, HTTPException, ValueError) as error:
                self._disconnect()
                raise EtcdError(error) from None
            finally:
                took = time.monotonic() - began
                self._timeouts[kind] = min(max(LEAST_SECONDS[kind], 2 * took), MOST_SECONDS)

    def _request(
        self, connection: HTTPSConnection, path: str, request: Mapping[str, Any]
    ) -> HTTPResponse:
        connection.request("POST", f"/v3/{path}", json.dumps(request).encode(), self._headers)
        response = connection.getresponse()
        if response.status != HTTPStatus.OK:
            raise ConnectionError(response.read().decode().strip())
        return response

    def _disconnect(self) -> None:
        connections, self._connections = self._connections, []
        if connections:
            connections[0].close()
            with suppress(OSError, AttributeError):  # the watch may have ended, or not have begun
                connections[1].sock.shutdown(socket.SHUT_RDWR)


def context_of(patroni: Mapping[str, Any]) -> ssl.SSLContext:
    """Return the certificates that Patroni uses for etcd. Raises OSError."""
    settings = patroni["etcd3"]
    context = ssl.create_default_context(cafile=settings["cacert"])
    context.load_cert_chain(settings["cert"], settings["key"])
    return context


def _encode(text: str) -> str:
    return b64encode(text.encode()).decode()


def _decode(text: str) -> str:
    return b64decode(text).decode(errors="replace")
