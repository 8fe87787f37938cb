"""What procedures leave on a host, read from this machine."""

import json
from pathlib import Path

from pgha.facts.unfinished import Unfinished
from pgha.model.procedures import states
from tests.support import local_facts


def test_the_plan_of_a_restore_is_read_as_it_was_written(tmp_path: Path) -> None:
    data_dir = str(tmp_path / "pgdata")
    assert local_facts.read(Unfinished(), data_dir=data_dir).restore == {}
    (tmp_path / "pgdata.restore").mkdir()
    plan = {"target": "name:a\\b 'c'", "stamp": "20260301T110000Z"}
    (tmp_path / "pgdata.restore/plan").write_text(json.dumps(plan))
    work = local_facts.read(Unfinished(), data_dir=data_dir)
    assert work.restore == plan
    assert states.of_restore(work.restore).problem.endswith("(begun 2026-03-01 11:00 UTC)")
