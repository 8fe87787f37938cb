"""This member's connection to etcd."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from ..common.etcd import Etcd, context_of
from ..common.keys import PULSE, Keys
from .settings import Settings, split


class Dcs(Etcd):
    """A client that tries each etcd member in turn, and keeps what was valid last."""

    def __init__(self, settings: Settings, on_change: Callable[[], object] | None = None) -> None:
        super().__init__(on_change)
        self.keys, self._login = Keys(last_valid=settings.dynamic), settings.patroni
        self._context, self._failures = context_of(settings.patroni), 0

    @property
    def has_tried_all(self) -> bool:
        return self._failures > len(self._login["etcd3"]["hosts"])

    def current(self, settings: Settings) -> Keys:
        """Return the keys. After an EtcdError, the next call tries another member."""
        self._failures += 1
        if not self.is_connected or self._login != settings.patroni:
            # The local member comes first, and that on the primary's host last: it may be down.
            order = {self.keys.leader_address: 2, settings.address: 0}
            endpoints = sorted(settings.etcd_endpoints, key=lambda e: order.get(split(e)[0], 1))
            with suppress(OSError):  # the test of pre_promote reports a damaged certificate
                self._context = context_of(settings.patroni)
            self._login, number = settings.patroni, (self._failures - 1) % len(endpoints)
            self.connect(settings.patroni, endpoints[number], self._context)
        self.keys, self._failures = replace(self.read(PULSE), last_valid=self.keys.config), 0
        return self.keys
