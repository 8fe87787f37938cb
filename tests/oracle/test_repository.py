"""Each kind of file in a repository gets each kind of damage, and a real restore is the judge.

If the newest restore or the next backup fails, `pgha check` must have said so.
"""

import os
import re
import shutil
import socket
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from pgha.agents.inspection.__main__ import SETTLE_SECONDS
from pgha.agents.inspection.memory import SPOOL
from tests.support.local_postgres import needs_postgres
from tests.support.local_repository import Scene, needs_pgbackrest

pytestmark = [pytest.mark.slow, needs_postgres, needs_pgbackrest]

# What pgBackRest writes: see src/info/, and common.c of src/command/backup/ and archive/.
# All matches of a pattern are damaged together.
WAL = "archive/pgha/*-1"
FILES = {
    "catalogs": "*/pgha/*.info",
    "copies of the catalogs": "*/pgha/*.info.copy",
    "both backup.info": "backup/pgha/backup.info*",
    "both archive.info": "archive/pgha/archive.info*",
    "manifest": "backup/pgha/{newest}/backup.manifest",
    "manifest's copy": "backup/pgha/{newest}/backup.manifest.copy",
    "both manifests": "backup/pgha/{newest}/backup.manifest*",
    "both manifests of the full backup": "backup/pgha/{full}/backup.manifest*",
    "bundle": "backup/pgha/{newest}/bundle/1",
    "bundle of the full backup": "backup/pgha/{full}/bundle/1",
    "single file": "backup/pgha/{newest}/pg_data/backup_label.zst",
    "large file of the full backup": "backup/pgha/{full}/pg_data/base/*/*",
    "WAL of the backup": f"{WAL}/*/{{own_wal}}-*",
    "later WAL": f"{WAL}/00000002*/{{later_wal}}-*",
    "records": f"backup/pgha/backup.history/*/*.gz {WAL}/*/*.partial-* {WAL}/*/*.backup",
    "timeline history": f"{WAL}/00000002.history",
}
FOLDERS = {
    "backups": "backup/pgha",
    "newest backup": "backup/pgha/{newest}",
    "backup in between": "backup/pgha/{diff}",
    "full backup": "backup/pgha/{full}",
    "oldest backup": "backup/pgha/{oldest}",
    "bundles": "backup/pgha/{full}/bundle",
    "pg_data": "backup/pgha/{newest}/pg_data",
    "history": "backup/pgha/backup.history",
    "year of the history": "backup/pgha/backup.history/*",
    "archives": "archive/pgha",
    "archive": WAL,
    "WAL folder": f"{WAL}/0000000100000000",
}
LINKS = {"latest": "backup/pgha/latest"}


def gone(path: Path) -> None:
    shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()


def empty(path: Path) -> None:
    for child in path.iterdir() if path.is_dir() else ():
        gone(child)
    if path.is_file():
        os.truncate(path, 0)


def cut_short(path: Path) -> None:
    os.truncate(path, path.stat().st_size // 32 * 16)  # as disks do, at the end of a block


def cut_anywhere(path: Path) -> None:
    os.truncate(path, path.stat().st_size - 1)


def changed(path: Path) -> None:
    with path.open("r+b") as file:
        # Up to the end, since a restore needs only parts of a bundle.
        file.seek(size := path.stat().st_size // 32 * 16)
        file.write(b"?" * max(size - 32, 8))


def not_accessible(path: Path) -> None:
    shutil.chown(path, "root", "root")


def read_only(path: Path) -> None:
    path.chmod(0o550)


def copied(path: Path) -> None:
    """Replace a link with its target, as `cp -L` does."""
    target = path.resolve()
    path.unlink()
    shutil.copytree(target, path)


Damage = Callable[[Path], None]
KINDS: list[tuple[dict[str, str], tuple[Damage, ...]]] = [
    (FILES, (gone, empty, cut_short, changed, not_accessible)),
    (FOLDERS, (gone, empty, not_accessible, read_only)),
    (LINKS, (gone, copied)),
]
CASES = [(kind, damage) for kinds, damages in KINDS for kind in kinds for damage in damages]
CASES.append(("later WAL", cut_anywhere))


@pytest.fixture(scope="module")
def built() -> Iterator[Scene]:
    with tempfile.TemporaryDirectory() as home:
        scene = Scene(Path(home))
        try:
            scene.build()
            yield scene
        finally:
            scene.stop()


@pytest.fixture
def scene(built: Scene) -> Scene:
    built.reset()
    built.inspect()
    return built


def paths(scene: Scene, kind: str) -> list[Path]:
    names = dict(zip(("oldest", "full", "diff", "newest"), scene.labels, strict=True))
    names["own_wal"] = scene.backups[-1]["archive"]["start"]
    names["later_wal"] = min(scene.repository.glob(f"{WAL}/00000002*/*-*")).name[:24]
    patterns = (FILES | FOLDERS | LINKS)[kind].format(**names).split()
    matches = [path for pattern in patterns for path in scene.repository.glob(pattern)]
    assert matches
    return matches


def is_only_in_the_content(kind: str, damage: Damage) -> bool:
    """Return whether neither a listing nor a manifest shows a damage."""
    if "WAL" in kind:
        return damage in (changed, cut_short)
    return damage is changed and bool(re.search("bundle|single file|large file", kind))


def test_the_list_has_every_file_and_folder_of_the_repository(scene: Scene) -> None:
    def shape(path: Path) -> str:
        name = re.sub(
            r"\d{8}-\d{6}F(_[\d-]+[DI])?", "label", str(path.relative_to(scene.repository))
        )
        return re.sub(r"(?<=pg_data)/.+|[0-9A-Fa-f]{8,}|\d+", "*", name)

    listed = {shape(path) for kind in FILES | FOLDERS | LINKS for path in paths(scene, kind)}
    assert {*map(shape, scene.repository.glob("*/**/*"))} <= listed


def test_the_judge_accepts_the_intact_repository(scene: Scene) -> None:
    findings, offered = scene.look()
    assert (findings, scene.labels[-1] in offered) == ({}, True)
    assert scene.reported_backup() == scene.backups[-1]["timestamp"]["stop"]
    assert scene.restores()
    assert scene.backs_up("diff")


@pytest.mark.parametrize(
    ("kind", "damage"), CASES, ids=lambda each: getattr(each, "__name__", each)
)
def test_the_check_reports_what_fails(scene: Scene, kind: str, damage: Damage) -> None:
    for path in paths(scene, kind):
        damage(path)
    if is_only_in_the_content(kind, damage):
        scene.verify()
    findings, offered = scene.look()
    print(findings.get("backup"), offered)
    if scene.labels[-1] in offered:
        assert scene.restores()
    if findings:
        assert re.search("pgha backup full|chown|A backup is damaged", findings["backup"].hint)
    else:
        assert scene.labels[-1] in offered
        assert scene.backs_up("diff")


@pytest.mark.parametrize(
    ("kind", "damage", "intact", "cause"),
    [
        ("full backup", gone, 0, "the folder of {full} is missing"),
        ("bundle", cut_short, 2, "{newest}/bundle/1 is cut short"),
        ("large file of the full backup", changed, 0, "has found damage in {full}"),
        ("later WAL", changed, None, "has found damage in WAL segment 00000002"),
    ],
    ids=["a folder", "a size", "a checksum", "WAL"],
)
def test_an_intact_backup_is_offered_until_the_repair(
    scene: Scene, kind: str, damage: Damage, intact: int | None, cause: str
) -> None:
    for path in paths(scene, kind):
        damage(path)
    assert not scene.restores()
    if damage is changed:
        scene.verify()
    findings, offered = scene.look()
    assert cause.format(full=scene.labels[1], newest=scene.labels[3]) in findings["backup"].evidence
    scene.server.start()
    assert not scene.scheduled("run", "archive")
    if intact is None:
        assert (offered, scene.reported_backup()) == ("none that is intact", None)
    else:
        assert f" {scene.labels[intact]}," in offered
        assert scene.reported_backup() == scene.backups[intact]["timestamp"]["stop"]
        assert scene.restores(f"--set={scene.labels[intact]}")

    # "A backup is damaged" in docs/backups.md
    assert scene.backs_up("full")
    assert scene.restores()
    for path in paths(scene, kind) if "WAL" in kind else ():
        path.unlink()
    for label in {None: scene.labels[:2], 0: scene.labels[1:2], 2: scene.labels[3:]}[intact]:
        scene.pgbackrest(f"--set={label}", "expire")
    scene.verify()
    assert scene.look()[0] == {}


@pytest.mark.parametrize("kind", ["later WAL", "bundle"])
def test_only_a_gap_asks_for_a_backup_and_only_once(scene: Scene, kind: str) -> None:
    for path in paths(scene, kind):
        gone(path)
    scene.server.start()
    assert not scene.scheduled("run", "archive")
    has_gap = scene.host.path("/run/pgha-check-archive/gap-main").exists()
    scene.scheduled("report", "archive", "failed")
    assert has_gap == ("WAL" in kind)
    if has_gap:
        assert scene.backs_up("diff")
        assert scene.scheduled("run", "archive")
        assert scene.restores()


@pytest.mark.parametrize("slow", ["--set=", "--output=json"])
def test_what_does_not_answer_is_not_damaged(built: Scene, monkeypatch, slow: str) -> None:
    built.reset()
    for remembered in built.host.path(SPOOL).glob("pgha-*"):
        remembered.unlink()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        bucket = (
            "PGBACKREST_REPO1_TYPE=s3 PGBACKREST_REPO1_S3_ENDPOINT=127.0.0.1"
            f" PGBACKREST_REPO1_STORAGE_PORT={silent.getsockname()[1]}"
            " PGBACKREST_REPO1_S3_URI_STYLE=path PGBACKREST_REPO1_S3_BUCKET=b"
            " PGBACKREST_REPO1_S3_REGION=r PGBACKREST_REPO1_S3_KEY=k"
            " PGBACKREST_REPO1_S3_KEY_SECRET=s"
        )
        script = f"""#!/bin/sh
            case "$*" in *{slow}*) export {bucket} ;; esac
            exec {shutil.which("pgbackrest")} "$@"
        """
        wrapper = built.host.write("/slow/pgbackrest", script)
        wrapper.chmod(0o755)
        monkeypatch.setitem(built.environment, "PATH", f"{wrapper.parent}:{os.environ['PATH']}")
        findings, offered = built.look()
    assert "cannot be restored" not in findings["backup"].evidence
    unknown = "unknown, because the repository does not answer within 3 s"
    assert (unknown if slow == "--output=json" else built.labels[-1]) in offered


def test_backups_and_expiries_raise_no_finding(scene: Scene) -> None:
    def work() -> None:
        for kind in ("incr", "full", "diff", "full"):
            assert scene.backs_up(kind)
            scene.require("--repo1-retention-full-type=count", "--repo1-retention-full=1", "expire")

    scene.settles(SETTLE_SECONDS)
    with ThreadPoolExecutor() as pool:
        working, seen = pool.submit(work), []
        while not working.done():
            scene.verify()
            seen.append(scene.look(is_patient=True)[0])
        working.result()
    assert seen
    assert not any(seen)
