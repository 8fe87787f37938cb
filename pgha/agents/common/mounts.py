"""A hardened service has its own view of the mounts, which may not follow that of the host."""

import os
import signal
import time
from contextlib import suppress
from pathlib import Path

SECONDS = 2


def restart_after_change(data_dir: str) -> None:
    """End this service when the data or the WAL is on another mount. systemd starts it again."""
    paths = [Path(os.path.realpath(each)) for each in (data_dir, f"{data_dir}/pg_wal")]

    def mounts() -> list[list[str]]:
        rows = map(str.split, Path("/proc/1/mountinfo").read_text(errors="replace").splitlines())
        return [row[2:5] for row in rows if any(path.is_relative_to(row[4]) for path in paths)]

    with suppress(OSError):  # /proc may hide other users' processes
        first = mounts()
        while mounts() == first:
            time.sleep(SECONDS)
        print(f"restarting: the mounts of {data_dir} have changed")
        os.kill(os.getpid(), signal.SIGTERM)
