"""Files that other programs read while they change."""

import os
from pathlib import Path

GATE_SETTINGS = "/etc/pgha/early-failover.json"


def replace(path: Path, text: str, is_durable: bool = False) -> None:
    """Replace a file in one step. A durable one survives a power failure. Raises OSError."""
    staged = path.with_suffix(f".{os.getpid()}")
    try:
        staged.write_text(text, encoding="utf-8")
        if is_durable:
            _sync(staged)
        staged.replace(path)
    finally:
        staged.unlink(missing_ok=True)
    if is_durable:
        _sync(path.parent)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
