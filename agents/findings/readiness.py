"""Run the readiness test, and keep its result for `pgha status` and for Prometheus."""

import json
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

from ..common import files
from . import needs
from .member import Member
from .model import READINESS, READINESS_METRICS, STAGES, TAKE_OVER, Settings, Unmet

# An unmet need is tried again sooner, so that a passing one raises no alert.
SECONDS, AGAIN_SECONDS = 60, 10


def watch(settings: Settings) -> None:
    while True:
        began, unmet = time.monotonic(), test(settings)
        time.sleep(max(AGAIN_SECONDS, 0 if unmet else began + SECONDS - time.monotonic()))


def test(settings: Settings) -> list[Unmet]:
    """Return what this member lacks now."""
    try:
        member = Member(settings)
    except (OSError, ValueError, LookupError) as error:
        unmet = [Unmet("gate", TAKE_OVER, f"its settings or its certificate are unusable: {error}")]
    else:
        with ThreadPoolExecutor(len(needs.TESTS)) as pool:
            results = pool.map(partial(_run, member), needs.TESTS if member.status else ())
            unmet = [each for result in results for each in result]
        if not member.status:
            unmet = [Unmet("patroni", TAKE_OVER, "its Patroni does not answer", needs.NETWORK)]
    with suppress(OSError):  # the service is stopped
        files.replace(Path(READINESS), json.dumps(unmet) + "\n")
        files.replace(Path(READINESS_METRICS), metrics(unmet))
    return unmet


def _run(member: Member, test: Callable[[Member], needs.Found]) -> list[Unmet]:
    try:
        return [*test(member)]
    except Exception as error:
        problem = f'the test "{test.__name__}" has failed: {error}'
        return [Unmet("test", TAKE_OVER, problem, f"Look at `pgha logs {member.name}`.")]


def metrics(unmet: Sequence[Unmet]) -> str:
    lines = ["# HELP pgha_failover_ready Whether this member could do this in a failover."]
    lines.append("# TYPE pgha_failover_ready gauge")
    for stage in STAGES:
        is_ready = all(each.stage != stage for each in unmet)
        lines.append(f'pgha_failover_ready{{stage="{stage}"}} {is_ready:d}')
    lines.append("# HELP pgha_failover_need What this member lacks for that.")
    lines.append("# TYPE pgha_failover_need gauge")
    for each in dict.fromkeys(unmet):
        texts = {key: "".join(filter(str.isprintable, v)) for key, v in each._asdict().items()}
        labels = (f"{key}={json.dumps(text, ensure_ascii=False)}" for key, text in texts.items())
        lines.append(f"pgha_failover_need{{{','.join(labels)}}} 1")
    return "\n".join(lines) + "\n"
