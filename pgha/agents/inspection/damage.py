"""What a restore to the end of the archive needs, and what the repository lacks of it."""

import json
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Any

from ..common.wal import segment_name, segment_number
from .memory import Memory
from .repository import Backup, Damage, Gap, Repository

Listing = Mapping[str, Mapping[str, Any]]
MANIFEST = "backup.manifest"
SEGMENT = re.compile(r"[0-9A-F]{24}-[0-9a-f]{40}(\.\w+)?")
WAL_FOLDER = re.compile(r"[0-9A-F]{16}")
HISTORY = re.compile(r"(\s*(#.*|\d+\t[0-9A-F]+/[0-9A-F]+\t[^\ufffd\n]*)\n)+\s*")
CIPHER_BLOCK = 16


def find(
    repository: Repository, backups: Sequence[Backup], invalid: Collection[str]
) -> dict[str, str]:
    """Return the damage of backups, by label.

    This looks into the backups from the newest one back to the first that is intact. Of the older
    ones, it knows only what one listing and the last verification show.

    + invalid: the labels and WAL segments in which that verification has found damage
    """
    folders = repository.listing(f"backup/{repository.stanza}")
    memory = Memory(repository)

    @cache
    def of_files(label: str) -> str:
        folder = f"backup/{repository.stanza}/{label}"
        return _problem(memory.require, folder, partial(_require_files, repository, folder, label))

    def at_a_glance(label: str) -> str:
        if label not in folders:
            return f"the folder of {label} is missing"
        return f"the verification has found damage in {label}" if label in invalid else ""

    problems, of_wal, has_intact = {}, "", False
    for backup in reversed(backups):
        needed = (*backup.references, backup.label)
        problem = next(filter(None, map(at_a_glance, needed)), "")
        if not (problem or has_intact):
            # An older backup needs all WAL that a newer one needs.
            of_wal = of_wal or _problem(_require_wal, repository, memory, backup, invalid)
            problem = of_wal or next(filter(None, map(of_files, needed)), "")
            has_intact = not problem
        if problem:
            problems[backup.label] = problem
    memory.save()
    return problems


def has_gap(repository: Repository, backup: Backup) -> bool:
    """Return whether a WAL segment is missing after the start of a backup."""
    try:
        _require_wal(repository, Memory(repository), backup, invalid=())
    except Damage as error:
        return isinstance(error, Gap)
    return False


def _problem(require: Callable[..., None], *arguments: object) -> str:
    try:
        require(*arguments)
    except Damage as error:
        return str(error)
    return ""


def _require_files(repository: Repository, folder: str, label: str) -> None:
    """Require all files that a backup has stored.

    A later backup refers to single blocks in them, and its own manifest does not say to which.
    """
    files = repository.listing(folder, "--recurse")
    # A restore could use the copy. But the next backup would drop this one from the catalog.
    if MANIFEST not in files:
        raise Damage(f"{folder}/{MANIFEST} is missing")
    for name, size in _stored_files(repository, folder, label).items():
        _require(repository, folder, files, name, size)


def _stored_files(repository: Repository, folder: str, label: str) -> dict[str, int]:
    """Return the files in the manifest of a backup, with their sizes in the repository."""
    if repository.loads_manifest(label):
        for name in (MANIFEST, f"{MANIFEST}.copy"):
            with suppress(Damage, ValueError, IndexError):
                return _parse(repository.read(f"{folder}/{name}"))
    if not repository.may_read(f"{folder}/{MANIFEST}"):
        raise Damage(f"{folder}/{MANIFEST}: Permission denied")
    raise Damage(f"{folder}/{MANIFEST} and its copy are damaged")


def _parse(manifest: str) -> dict[str, int]:
    compression = re.findall(r'^option-compress-type="(\w+)"$', manifest, re.MULTILINE)[0]
    extension = "" if compression == "none" else f".{compression}"
    sizes: dict[str, int] = {}
    for line in manifest.split("\n[target:file]\n")[1].partition("\n\n")[0].split("\n"):
        name, _, attributes = line.rpartition("={")
        file = json.loads("{" + attributes)
        if "reference" in file or not file["size"]:
            continue
        # Small files are in a bundle, at an offset. Large ones have a map of their blocks.
        name += ".pgbi" if "bim" in file else extension
        name = f"bundle/{file['bni']}" if "bni" in file else name
        end = file.get("bno", 0) + file.get("repo-size", file["size"])
        sizes[name] = max(sizes.get(name, 0), end)
    return sizes


def _require_wal(
    repository: Repository, memory: Memory, backup: Backup, invalid: Collection[str]
) -> None:
    """Require each WAL segment from the start of a backup on, and the history of its timelines."""
    entries = repository.listing(backup.archive)
    archived = _require_segments(repository, backup, entries, invalid)

    first = segment_number(backup.first_wal)
    last = max(archived, default=first)
    for number in range(first, last + 1):
        if number not in archived:
            position = segment_name(0, number)[8:]  # its timeline is unknown
            raise Gap(f"WAL segment …{position} is missing")

    timelines = sorted({_timeline(name) for name in entries if re.match("[0-9A-F]{8}", name)})
    for timeline in timelines:
        if timeline < _timeline(backup.first_wal):
            continue
        name = f"{timeline:08X}.history"
        # An archive lacks the history of the timeline on which it was created.
        if name in entries or timeline > timelines[0]:
            _require(repository, backup.archive, entries, name)
            path = f"{backup.archive}/{name}"
            memory.require(path, partial(_require_history, repository, path))


def _require_segments(
    repository: Repository, backup: Backup, entries: Listing, invalid: Collection[str]
) -> set[int]:
    """Require that the archived segments after the start of a backup are intact.

    Return their numbers. `entries` are those of the archive's own folder.
    """
    numbers = set()
    for entry in sorted(entries):
        if not WAL_FOLDER.fullmatch(entry):
            continue
        last_in_folder = f"{entry}000000FF"
        if not _is_needed(last_in_folder, backup):
            continue
        folder = f"{backup.archive}/{entry}"
        files = repository.listing(folder)
        for name in files:
            segment = name[:24]  # a checksum follows
            if not (SEGMENT.fullmatch(name) and _is_needed(segment, backup)):
                continue
            if segment in invalid:
                raise Damage(f"the verification has found damage in WAL segment {segment}")
            _require(repository, folder, files, name)
            numbers.add(segment_number(segment))
    return numbers


def _is_needed(segment: str, backup: Backup) -> bool:
    """Return whether neither timeline nor position of a segment lies before a backup's start."""
    has_timeline = _timeline(segment) >= _timeline(backup.first_wal)
    has_position = segment_number(segment) >= segment_number(backup.first_wal)
    return has_timeline and has_position


def _timeline(name: str) -> int:
    """Return the timeline of a segment, a folder of segments, or a history file."""
    return int(name[:8], 16)


def _require_history(repository: Repository, path: str) -> None:
    if not HISTORY.fullmatch(repository.read(path)):
        raise Damage(f"{path} is damaged")


def _require(repository: Repository, folder: str, files: Listing, name: str, size: int = 0) -> None:
    """Require a file of a size. One of unknown size has whole blocks of the cipher."""
    path, actual = f"{folder}/{name}", files.get(name, {}).get("size")
    if actual is None:
        raise Damage(f"{path} is missing")
    if not actual:
        raise Damage(f"{path} is empty")
    if actual < size or (not size and actual % CIPHER_BLOCK):
        raise Damage(f"{path} is cut short")
    if not repository.may_read(path):
        raise Damage(f"{path}: Permission denied")
