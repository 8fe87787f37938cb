"""Run every module of the end-to-end tests, and print a table of the results: `make test-all`.

    python -m tests.suites [NAME ...]

A failure stops nothing. After an interruption or a failure, the same command continues: it skips
what has passed with the same files. With names, only the suites that contain one of them run.
A name such as 3/8 stands for the third of eight parts, for eight machines. The names shard-3
and next stand for shards (tests/shards.py). --table runs nothing, and prints the last
result of each suite.
"""

import hashlib
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from tests import shards
from tests.testbed.hosts import STATE

ROOT = STATE.parent
RESULTS = STATE / "suites"
TESTBED = {"PGHA_TESTBED": os.environ.get("PGHA_TESTBED", "pgha-test")}


@dataclass(frozen=True)
class Suite:
    """One run of pytest."""

    name: str
    module: Path
    options: Sequence[str] = ()

    @property
    def log(self) -> Path:
        return RESULTS / f"{self.name.replace('/', '-')}.log"


@dataclass(frozen=True)
class Result:
    """How a suite has ended.

    + version: of the files that it depends on; "" if the next command has to run it again
    + summary: as pytest prints it, such as "1 failed, 7 passed"
    + commit: ends with + if files had changed since
    """

    version: str
    passed: bool
    summary: str
    seconds: float
    commit: str = ""


NO_RESULT = Result("", False, "", 0)


def suites() -> list[Suite]:
    """Return the suites of suites.toml in the order of their files."""
    declared, found = shards.read(), []
    for name, row in {**declared.rotation, **declared.others}.items():
        module = row.module or Path("e2e", name).with_name(f"test_{Path(name).name}.py")
        found.append(Suite(name, ROOT / "tests" / module, row.options.split()))
    return sorted(found, key=lambda suite: (suite.module, suite.name))


def choose(names: Sequence[str]) -> list[Suite]:
    declared = shards.read()
    groups = {**declared.shards, "next": declared.next_shard}

    def matches(name: str, position: int, suite: Suite) -> bool:
        if part := re.fullmatch(r"(\d+)/([1-9]\d*)", name):
            return position % int(part[2]) + 1 == int(part[1])
        return suite.name in groups[name] if name in groups else name in suite.name

    numbered = enumerate(suites())
    return [s for n, s in numbered if any(matches(name, n, s) for name in names or [""])]


def version(suite: Suite) -> str:
    """Return a hash of all files but the pages, and the modules of tests in other suites."""
    listed = subprocess.check_output(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True
    )
    paths = (ROOT / name for name in sorted(listed.split("\0")))
    shared = [p for p in paths if p.is_file() and p.suffix != ".md" and p.name[:5] != "test_"]
    return hashlib.sha256(b"".join(p.read_bytes() for p in [*shared, suite.module])).hexdigest()


def commit() -> str:
    describe = ["git", "describe", "--always", "--exclude=*", "--abbrev=8", "--dirty=+"]
    return subprocess.check_output(describe, cwd=ROOT, text=True).strip()


def run(suite: Suite) -> Result:
    command = [sys.executable, "-m", "pytest", "-v", "--tb=short", "--durations=0"]
    began, files, checked_out = time.monotonic(), version(suite), commit()
    with suite.log.open("w") as log:
        status = subprocess.run(
            [*command, *suite.options, str(suite.module)], cwd=ROOT, env=os.environ | TESTBED,
            stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
        ).returncode  # fmt: skip
    last = suite.log.read_text(errors="replace").strip().rpartition("\n")[2]
    counts = re.findall(r"\d+ (?:passed|failed|skipped|errors?)", last)
    passed = status == 0 and "passed" in last  # pytest also succeeds if it skips every test
    summary = ", ".join(counts) or "no result"
    return Result(files, passed, summary, time.monotonic() - began, checked_out)


def line(name: str, result: Result) -> str:
    if result is NO_RESULT:
        return f"{name:<26} has not run"
    minutes, seconds = divmod(round(result.seconds), 60)
    outcome = "passed" if result.passed else "FAILED"
    return f"{name:<26} {outcome}  {minutes:>4}:{seconds:02}  {result.commit:<9}  {result.summary}"


def table(results: Mapping[str, Result]) -> str:
    passed = sum(result.passed for result in results.values())
    seconds, summary = (
        sum(r.seconds for r in results.values()),
        f"{passed} of {len(results)} suites",
    )
    total = Result("", passed == len(results), summary, seconds)
    return "\n".join(line(*row) for row in [*results.items(), ("all", total)])


def read_results() -> dict[str, Result]:
    file = RESULTS / "results.json"
    saved = json.loads(file.read_text()) if file.exists() else {}
    return {name: Result(**values) for name, values in saved.items()}


def save(results: Mapping[str, Result]) -> None:
    saved = {name: asdict(result) for name, result in {**read_results(), **results}.items()}
    (RESULTS / "results.json").write_text(json.dumps(saved))


def print_last_results() -> int:
    saved = read_results()
    results = {suite.name: saved.get(suite.name, NO_RESULT) for suite in suites()}
    print(table(results))
    return 0 if all(result.passed for result in results.values()) else 1


def main(names: Sequence[str]) -> int:
    if "--table" in names:
        return print_last_results()
    RESULTS.mkdir(parents=True, exist_ok=True)
    chosen = choose(names)
    if not chosen:
        sys.exit(
            f"there is no such suite\n    HINT: Suites are {', '.join(s.name for s in suites())}."
        )
    results = {}
    for number, suite in enumerate(chosen, 1):
        earlier = read_results().get(suite.name)
        is_done = earlier and earlier.passed and earlier.version == version(suite)
        progress = "has passed before" if is_done else f"{time.strftime('%H:%M')}, see {suite.log}"
        print(f"[{number}/{len(chosen)}] {suite.name}: {progress}", flush=True)
        results[suite.name] = result = earlier if earlier and is_done else run(suite)
        save({suite.name: result})
        if not result.passed and os.environ.get("CI"):  # its files are gone after the run
            print(*suite.log.read_text(errors="replace").splitlines()[-200:], sep="\n")
        print(f"    {line(suite.name, result)}", flush=True)
    print(f"\n{table(results)}")
    if not all(result.passed for result in results.values()):
        print("\nThe same command runs the failed suites again.")
        return 1
    save({name: replace(result, version="") for name, result in results.items()})
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit("\ninterrupted; the same command continues")
