"""`pgha accidents` names the period that it has searched, not the one that was requested."""

from math import inf

import pytest

from pgha.model.procedures.restore.pitr import Archive
from pgha.model.procedures.times import local
from pgha.operations.procedures.restore import source
from pgha.operations.sessions import accidents

START, END = " (the start of the archived WAL)", " (the end of the archived WAL)"


@pytest.mark.parametrize(
    ("begin", "as_of", "expected"),
    [
        (50, "", f"since {local(100)}"),
        (200, "", f"since {local(200)}{START}"),
        (None, "", f"since segment first{START}"),
        (50, "then", f"since {local(100)} and until {local(300)}{END}"),
    ],
)
def test_the_period_ends_with_the_archive(monkeypatch, begin, as_of, expected):
    times = {"first": begin, "last": 300}
    monkeypatch.setattr(source, "read", lambda *_, segment, **__: times[segment])
    repository = source.BackupSource("repository main", "pgbackrest", "pgha", as_of=as_of)
    question = accidents.Question(100, inf, (), None, "pgha")
    assert accidents._period(repository, Archive(frozenset(), {}), [*times], question) == expected
