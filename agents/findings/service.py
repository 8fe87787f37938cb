"""The service. Each part has a thread, and begins again after an error."""

import time
from collections.abc import Callable
from threading import Thread

from . import metrics, stale
from .model import Settings

RETRY_SECONDS = 20


def run(settings: Settings) -> None:
    for part in (stale.follow, *[metrics.export] * settings.has_metrics):
        Thread(target=_repeat, args=(part, settings)).start()


def _repeat(part: Callable[[Settings], None], settings: Settings) -> None:
    while True:
        try:
            part(settings)
        except Exception as error:
            print(f"{part.__module__} has failed: {error}")
        time.sleep(RETRY_SECONDS)
