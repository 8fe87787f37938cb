"""The parsers of WAL and pages refuse formats that they do not know."""

import io
import struct
import subprocess
import sys
from types import SimpleNamespace
from typing import Any

import pytest

from pgha.agents.accidents import records
from pgha.agents.common.formats import UnknownFormat
from pgha.agents.findings import verification
from tests.support.clusters import ROOT


def test_the_search_refuses_a_later_version(tmp_path):
    done = subprocess.run(
        [sys.executable, "-m", "pgha.agents.accidents"], input='{"version": 99}', cwd=tmp_path,
        env={"PYTHONPATH": str(ROOT)}, capture_output=True, text=True,
    )  # fmt: skip
    assert done.stderr == "this version of pgha cannot read the files of PostgreSQL 99\n"


@pytest.mark.parametrize("sizes", [(64 << 20, 8192), (16 << 20, 16384)])
def test_wal_with_other_sizes_is_refused(sizes):
    page = struct.pack("=HHIQI12xII", 0xD118, records.BEGINS_SEGMENT, 1, 0, 0, *sizes)
    with pytest.raises(UnknownFormat, match="cannot read WAL"):
        next(records.chunks(io.BytesIO(page), 18))


def test_a_page_of_another_size_is_refused():
    with pytest.raises(UnknownFormat, match="pages of 32768 bytes"):
        records.rows_of(struct.pack("=18xH", 32768 | 4))


@pytest.mark.parametrize(("version", "size"), [(99, 8192), (18, 32768)])
def test_the_verification_does_not_take_another_format_for_damage(
    version, size, tmp_path, monkeypatch
):
    (tmp_path / "PG_VERSION").write_text(f"{version}\n")
    monkeypatch.setattr(verification, "RESULT", tmp_path / "result")
    monkeypatch.setattr(verification, "_wrong_checksums", lambda _: [])
    monkeypatch.setattr("pgha.agents.findings.postgres.value", lambda *_: size)
    settings: Any = SimpleNamespace(data_dir=tmp_path)
    assert "cannot read" in verification.verify(settings).error


@pytest.mark.parametrize(("version", "flag", "chunks"), [(18, 8, 2), (18, 4, 1), (19, 4, 2)])
def test_the_flag_for_a_record_that_a_crash_has_cut_off(version, flag, chunks):
    pages = (struct.pack("=HHIQ8176x", 1, flags, 1, 8192) for flags in (0, flag))
    assert len([*records.chunks(io.BytesIO(b"".join(pages)), version)]) == chunks
