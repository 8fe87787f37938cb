"""One repository, as pgBackRest shows it. Paths begin at its top."""

import json
import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

# pgBackRest's errors for a file that is malformed, missing, or cannot be decrypted, by their exit
# status. Any other failure, such as a timeout, says nothing about the file.
FILE_ERRORS = {26: "Checksum", 29: "Format", 55: "FileMissing", 93: "JsonFormat", 95: "Crypto"}
# On another host, these can also be failures of the connection.
LOCAL_FILE_ERRORS = {41: "FileOpen", 53: "PathOpen"}
OTHER_ERROR = 99  # in the output of `info`


class Unreadable(Exception):
    """The repository does not answer, or its catalog cannot be read."""


class Damage(Exception):
    """A restore would fail."""


class Gap(Damage):
    """A WAL segment is missing, so only a new backup leads to the end of the archive."""


class Backup(NamedTuple):
    """A backup, the earlier ones that it builds on, and the folder and the start of its WAL."""

    label: str
    stopped: int
    references: tuple[str, ...]
    archive: str
    first_wal: str


@dataclass(frozen=True)
class Repository:
    stanza: str
    number: str
    directory: str

    def backups(self) -> list[Backup]:
        """Return the backups of the present database, oldest first."""
        (info,) = json.loads(self._run("--output=json", "info"), strict=False)
        if info["status"]["code"] == OTHER_ERROR:
            # Further lines may quote the catalog, which has keys.
            raise Unreadable(info["repo"][0]["status"]["message"].partition("\n")[0])
        database: dict[str, Any] = max(info["db"], key=lambda each: each["id"], default={})
        return [
            Backup(
                each["label"], each["timestamp"]["stop"], tuple(each["reference"] or ()),
                f"archive/{self.stanza}/{database['version']}-{database['id']}",
                each["archive"]["start"],
            )
            for each in info["backup"]
            # A backup of a stopped server has no WAL. Only users take one.
            if each["database"]["id"] == database["id"] and each["archive"]["start"]
        ]  # fmt: skip

    def listing(self, path: str, *options: str) -> dict[str, dict[str, Any]]:
        """Return what a folder contains, by name. A file has a `size`."""
        answer = self._run("--output=json", *options, "repo-ls", path)
        return {name: entry for name, entry in json.loads(answer).items() if name != "."}

    def read(self, path: str) -> str:
        return self._run("repo-get", path)

    def loads_manifest(self, label: str) -> bool:
        """Return whether the manifest of a backup, or its copy, has the right checksum."""
        # After any error, `info` succeeds with this status, and names the errors of both files.
        _, failed, error = self._run(f"--set={label}", "info").partition("status: error (other)")
        kinds = set(re.findall(r"^\s*\[?(\w+)Error\b", error, re.MULTILINE))
        if others := kinds - {*self._file_errors.values()}:
            raise Unreadable(f"could not read the manifest of {label}: {min(others)}Error")
        return not failed

    def may_read(self, path: str) -> bool:
        return not self.directory or os.access(Path(self.directory, path), os.R_OK)

    def closed_folders(self) -> list[str]:
        """Return the first folder that a backup or an expiry could not change."""
        if not self.directory:  # a bucket has no folders
            return []
        for kind in ("backup", "archive"):
            top = Path(self.directory, kind, self.stanza)
            for parent, folders, _ in os.walk(top):
                for path in (Path(parent, name) for name in ("", *folders)):
                    if path.is_symlink() and path != top:
                        continue
                    if path == top / "latest":
                        return [f"{path} is a folder instead of a link"]
                    # An expiry may have just removed it.
                    if not os.access(path, os.R_OK | os.W_OK | os.X_OK) and os.path.lexists(path):
                        return [f"{path}: Permission denied"]
        return []

    @property
    def _file_errors(self) -> dict[int, str]:
        return FILE_ERRORS | (LOCAL_FILE_ERRORS if self.directory else {})

    def _run(self, *arguments: str) -> str:
        done = subprocess.run(
            ["pgbackrest", f"--stanza={self.stanza}", f"--repo={self.number}", "--io-timeout=5",
             "--log-level-console=off", "--log-level-stderr=error", *arguments],
            capture_output=True, text=True, errors="replace",
        )  # fmt: skip
        if done.returncode in self._file_errors and "info" not in arguments:
            raise Damage(f"could not read {arguments[-1]}: {_error(done.stderr)}")
        if done.returncode:
            raise Unreadable(_error(done.stderr))
        return done.stdout


def _error(text: str) -> str:
    """Return a message of pgBackRest in one line, without its prefix and its hints."""
    return " ".join(re.sub(r"^.*ERROR: \[\d+\]:|HINT: .*", "", text).split())
