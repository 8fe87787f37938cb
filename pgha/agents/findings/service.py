"""The service. Each part has a thread, and begins again after its end or an error."""

import time
from collections.abc import Callable
from threading import Thread

from ..common import mounts
from . import metrics, readiness, rewind, sizes
from .model import Settings

RETRY_SECONDS = 20


def run(settings: Settings) -> None:
    parts: list[Callable[[Settings], None]] = [rewind.repair, sizes.watch]
    if settings.failover["is_tested"]:
        parts.append(readiness.watch)
    if settings.has_metrics:
        parts.append(metrics.export)
    for part in parts:
        Thread(target=_repeat, args=(part, settings), daemon=True).start()
    _repeat(lambda _: mounts.restart_after_change(settings.data_dir), settings)


def _repeat(part: Callable[[Settings], None], settings: Settings) -> None:
    while True:
        try:
            part(settings)
        except Exception as error:
            print(f"{part.__module__} has failed: {error}")
        time.sleep(RETRY_SECONDS)
