"""Runs a shell program of the hosts below a folder, with stand-ins for what it calls."""

import re
import subprocess
from pathlib import Path

# The directories of a host that scripts name.
HOST_PATH = r"(?<![\w./}$])(?=/(?:data|etc|root|run|usr/lib|usr/local|var)/)"


class Host:
    """A folder in place of a host's root directory."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.environment = {"PATH": f"{root}/bin:/usr/bin:/bin", "HOME": str(root)}
        self.write("calls", "")

    def path(self, name: str) -> Path:
        return self.root / name.lstrip("/")

    def write(self, name: str, text: str = "") -> Path:
        path = self.path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def install(self, name: str, script: str) -> None:
        """Write a program, with all its paths below the folder."""
        self.write(name, re.sub(HOST_PATH, str(self.root), script)).chmod(0o755)

    def stub(self, name: str, body: str = "") -> None:
        """Write a program that notes its call, and runs some shell. There, ~ is the folder."""
        note = 'echo "${0##*/} $*" >>~/calls'
        self.install(name if "/" in name else f"bin/{name}", f"#!/bin/sh\n{note}\n{body}\n")

    def run(self, name: str, *arguments: str | Path) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            [self.path(name), *arguments], cwd=self.root, env=self.environment, timeout=60,
            stdin=subprocess.DEVNULL, capture_output=True, text=True,
        )  # fmt: skip

    def calls(self, pattern: str = "") -> list[str]:
        """Return the calls of stand-ins that match a pattern, and forget all calls."""
        lines = self.path("calls").read_text().replace(str(self.root), "").splitlines()
        self.write("calls", "")
        return [line.strip() for line in lines if re.search(pattern, line)]
