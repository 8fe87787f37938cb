"""Fetch segments from the archive, a few at a time, and let pg_waldump check them."""

import json
import os
import re
import subprocess
from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from .records import SEGMENT_BYTES, Block, Record

WORKERS = min(os.cpu_count() or 1, 4)


class ProgramError(Exception):
    """pgBackRest or pg_waldump has failed."""


@dataclass
class Segments:
    """The archive of one database.

    + pgbackrest: the command with its options
    + archive: its directory in the repository
    + folder: has global/pg_control, and gets the segments
    """

    pgbackrest: list[str]
    archive: str
    pg_waldump: str
    folder: Path
    _current: str = ""

    def archived_since(self, names: Sequence[str], time: float) -> Sequence[str]:
        """Return the segments from the first one that was archived after a time."""
        first = len(names)
        positions = {name: position for position, name in enumerate(names)}
        for directory in reversed(dict.fromkeys(name[:16] for name in names)):
            path = f"{self.archive}/{directory}"
            files = json.loads(_run(*self.pgbackrest, "repo-ls", "--output=json", path))
            times = {
                positions[name[:24]]: file["time"]
                for name, file in files.items()
                if name[:24] in positions and name[24] == "-"
            }
            first = min([first, *(position for position in times if times[position] >= time)])
            if any(archived < time for archived in times.values()):
                break
        return names[first:]

    def read(self, names: Sequence[str]) -> Iterator[Path | ProgramError]:
        """Yield each segment, or why it cannot be read. The one before it stays on the disk."""
        with ThreadPoolExecutor(WORKERS) as pool:
            ahead = deque(pool.submit(self._fetch, name) for name in names[:WORKERS])
            for position, name in enumerate(names):
                if position + WORKERS < len(names):
                    ahead.append(pool.submit(self._fetch, names[position + WORKERS]))
                self._current = self._path(name).name
                yield ahead.popleft().result()
                if position:
                    self._path(names[position - 1]).unlink(missing_ok=True)

    def _path(self, name: str) -> Path:
        """Return a name on timeline 1, since pg_waldump cannot follow a change of the timeline."""
        return self.folder / f"{1:08X}{name[8:]}"

    def _fetch(self, name: str) -> Path | ProgramError:
        path = self._path(name)
        try:
            _run(*self.pgbackrest, "archive-get", name, str(path), f"--pg1-path={self.folder}")
            _run(self.pg_waldump, "--quiet", str(path))
        except ProgramError as error:
            # One record can be larger than a segment.
            if not re.search(r"could not find a valid record after \w+/\w+$", str(error)):
                return error
        return path

    def decompress(self, record: Record, block: Block) -> bytes:
        """Return the page in an image that wal_compression has compressed."""
        high, low = divmod(record.lsn, 1 << 32)
        _, file_number = block.file
        with TemporaryDirectory(dir=self.folder) as pages:
            _run(
                self.pg_waldump, "--quiet", f"--path={self.folder}", f"--start={high:X}/{low:X}",
                "--limit=1", f"--save-fullpage={pages}",
                f"{1:08X}{high:08X}{low // SEGMENT_BYTES:08X}", self._current,
            )  # fmt: skip
            return next(Path(pages).glob(f"*.{file_number}.{block.number}_main")).read_bytes()


def _run(*words: str) -> str:
    done = subprocess.run(words, capture_output=True, text=True, errors="replace")
    if done.returncode:
        # pgBackRest prints nothing for a segment that is missing.
        raise ProgramError(" ".join((done.stdout + done.stderr).split()) or "not in the archive")
    return done.stdout
