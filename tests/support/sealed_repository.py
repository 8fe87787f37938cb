"""A repository with seals, in a folder of this machine."""

import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from pgha.agents.seals import sealing, status, store, views

UID = GID = 54321
HOUR, DAY = 3600, 86400
SUNDAY = 1_699_750_800  # at 01:00. It is in the past, so a pass dates each file by its own clock.
WAL, BACKUPS = "archive/shop/18-1", "backup/shop"


class Host:
    """A repository that is written and expired as pgBackRest does it, and a clock."""

    def __init__(self, path: Path) -> None:
        self.path, self.now, self.segments = path, float(SUNDAY), 0
        self.repository = store.Repository("main", 1, str(path), 14, "shop", UID, GID)
        self.fulls: dict[str, tuple[float, str]] = {}  # the end, and the first segment
        self.write("archive/shop/archive.info", "keys")
        self.write(f"{WAL}/00000002.history", "history")
        with store.entered(self.repository, may_create=True):
            pass

    def write(self, name: str, text: str) -> None:
        path = self.path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)
        path.write_text(text)
        for each in (path, *path.parents[: name.count("/") + 1]):
            os.chown(each, UID, GID)
        os.utime(path, (self.now, self.now))

    def archive(self) -> str:
        self.segments += 1
        name = f"00000002{self.segments // 16:08X}{self.segments % 16:08X}"
        self.write(f"{WAL}/{name[:16]}/{name}-sum.zst", name * 40)
        return name

    def back_up(self, kind: str) -> None:
        began = time.strftime("%Y%m%d-%H%M%S", time.gmtime(self.now - 600))
        label = f"{began}F" if kind == "F" else f"{max(self.fulls)}_{began}D"
        self.archive()  # of the time before, but it arrives during the backup
        first = self.archive()
        self.write(f"{BACKUPS}/{label}/bundle/1", label * (2000 if kind == "F" else 100))
        self.write(f"{BACKUPS}/{label}/backup.manifest", label)
        if kind == "F":
            self.fulls[label] = self.now - 45, first  # pgBackRest's time precedes the manifest
        self.write(f"{BACKUPS}/backup.info", label)

    def expire(self) -> None:
        old = [label for label, (end, _) in self.fulls.items() if end < self.now - 14 * DAY]
        for label in old[:-1]:
            del self.fulls[label]
            for folder in (self.path / BACKUPS).glob(f"{label}*"):
                shutil.rmtree(folder)
        for path in (self.path / WAL).glob("*/*") if old else ():
            if path.name < self.fulls[old[-1]][1]:
                path.unlink()

    def live(self, days: int) -> Iterator[None]:
        """Follow the default schedules, and pause every six hours."""
        for _ in range(days * 4):
            hours = round((self.now - SUNDAY) / HOUR)
            self.archive()
            if hours % 24 == 0:
                self.back_up("F" if hours % 168 == 0 else "D")
                self.expire()
            assert self.seal() == []
            yield
            self.now += 6 * HOUR

    def seal(self) -> list[str]:
        with store.entered(self.repository) as top:
            return sealing.Pass(self.repository, lambda: self.now).run(top)

    def vanished(self) -> list[int]:
        with store.entered(self.repository):
            return [each["at"] for each in status.of_store("", [])["vanished"]]

    def as_of(self, at: float) -> dict[str, str]:
        with store.entered(self.repository):
            view = views.build(int(at)).absolute()
        try:
            return content(view)
        finally:
            shutil.rmtree(view)

    def intruder(self, script: str) -> subprocess.Popen[str]:
        return subprocess.Popen(
            ["sh", "-c", script], cwd=self.path, user=UID, group=GID, extra_groups=[], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
        )  # fmt: skip

    def intrude(self, script: str) -> None:
        self.intruder(script).communicate()


def content(folder: Path) -> dict[str, str]:
    paths = (path for kind in ("archive", "backup") for path in (folder / kind).rglob("*"))
    return {str(path.relative_to(folder)): path.read_text() for path in paths if path.is_file()}
