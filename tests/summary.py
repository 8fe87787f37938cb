"""Add up the runs of pytest in `make test`: python -m tests.summary FOLDER

The folder has a report in JUnit's format for each run.
"""

import sys
from collections import Counter, defaultdict
from pathlib import Path
from xml.etree import ElementTree


def summary(folder: Path) -> list[str]:
    """Return the skipped tests by their reason, and then one line for all tests."""
    counts: Counter[str] = Counter()
    skipped: dict[str, Counter[str]] = defaultdict(Counter)
    for report in sorted(folder.glob("*.xml")):
        for test in ElementTree.parse(report).iter("testcase"):  # noqa: S314  # pytest wrote it
            if test.find("failure") is not None or test.find("error") is not None:
                counts["failed"] += 1
            elif (skip := test.find("skipped")) is not None:
                counts["skipped"] += 1
                function = test.attrib["name"].partition("[")[0]
                skipped[skip.attrib["message"]][f"{test.attrib['classname']}.{function}"] += 1
            else:
                counts["passed"] += 1
    lines = []
    for reason, tests in skipped.items():
        lines.append(f"Skipped: {reason}")
        for name, cases in tests.items():
            lines.append(f"    {name}, {cases} cases" if cases > 1 else f"    {name}")
    total = ", ".join(f"{counts[outcome]} {outcome}" for outcome in ("passed", "failed", "skipped"))
    return [*lines, total]


if __name__ == "__main__":
    print("", *summary(Path(sys.argv[1])), sep="\n")
