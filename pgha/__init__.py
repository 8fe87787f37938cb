"""What the cluster should be: pure Python that never imports pyinfra."""

from pathlib import Path

PROJECT = Path(__file__).resolve().parents[1]
