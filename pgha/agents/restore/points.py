"""A restore point's name means its last use, but PostgreSQL stops at the first one that it reads.

Backups are tried from the newest one on. So both are the same, unless the WAL after one backup has
the name twice. Such a restore is refused: the user may mean either point.
"""

import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from itertools import count
from pathlib import Path

from ..common import wal
from . import tools


def require_unique(name: str, timeline: str, data: Path, program: list[str], *last: str) -> None:
    """Search the WAL that follows a restored backup.

    + timeline: the value of recovery_target_timeline
    + program, last: the words of restore_command before and after its file and path
    """
    point = re.compile(rf"lsn: (\S+), .* desc: RESTORE_POINT {re.escape(name)}$", re.MULTILINE)
    folder, files, places = data / "pgha-points", list[Path](), set[int]()
    folder.mkdir(exist_ok=True)

    def found() -> str:
        return ", ".join(map(wal.format_lsn, sorted(places)))

    def fetch(file: str, path: Path) -> bool:
        status = subprocess.run([*program, file, path, *last]).returncode
        if status not in (0, 1):
            hint = f"; for one before that file, use its LSN as the target: {found()}"
            problem = f"could not read {file} to search for the restore point"
            raise tools.Failure(problem + hint if places else problem)
        return status == 0

    for segment in _segments(data, timeline, fetch):
        # pg_waldump cannot follow a change of the timeline.
        files.append(folder / f"{1:08X}{segment[8:]}")
        if not fetch(segment, files[-1]):
            break
        # A record may span two segments. At the end of the WAL, pg_waldump always fails.
        done = subprocess.run(["pg_waldump", "--rmgr=XLOG", *files], capture_output=True)
        places.update(map(wal.parse_lsn, point.findall(done.stdout.decode(errors="replace"))))
        if files[1:]:
            files.pop(0).unlink()
    shutil.rmtree(folder)
    if len(places) > 1:
        raise tools.Failure(
            f'several restore points have the name "{name}"; use one of their LSNs as the target,'
            f" oldest first: {found()}"
        )


def _segments(data: Path, timeline: str, fetch: Callable[[str, Path], bool]) -> Iterator[str]:
    """Yield the segments that recovery reads: each of the newest timeline that has begun there."""
    first = re.findall(r"\(file (\w{24})\)", "\n".join(tools.lines_of(data / "backup_label")))[0]
    begins, history = {int(first[:8], 16): 0}, data / "pgha-points/history"
    if timeline.isdigit() and fetch(f"{int(timeline):08X}.history", history):
        forks = re.findall(r"^(\d+)\t(\S+)", history.read_text(errors="replace"), re.MULTILINE)
        children = [*(int(parent) for parent, _ in forks[1:]), int(timeline)]
        for child, (_, lsn) in zip(children, forks, strict=True):
            begins[child] = wal.parse_lsn(lsn) // wal.SEGMENT_BYTES
    for number in count(wal.segment_number(first)):
        yield wal.segment_name(max(each for each in begins if begins[each] <= number), number)
