"""New secrets are in the store before any host gets them."""

from pathlib import Path

import pytest

from pgha.model.errors import ClusterError
from pgha.model.secrets import store
from tests.support.clusters import SECRET_VALUES, SECRETS, STAGES

NEW = STAGES["prepared"]


def source(entry: Path, command: str = "") -> store.Source:
    return store.Source(f"cat {entry}", Path(), command or f"tee {entry}")


def test_secrets_replace_only_those_that_the_run_has_read(tmp_path):
    (entry := tmp_path / "entry").write_text("\n")
    store.save(None, SECRETS, source(entry))
    store.save(SECRETS, NEW, source(entry))
    for outdated in (None, SECRETS):
        with pytest.raises(ClusterError, match="has changed while this ran"):
            store.save(outdated, SECRETS, source(entry))
    assert store.read(source(entry)) == NEW


def test_a_store_that_fails_is_not_empty(tmp_path):
    with pytest.raises(ClusterError, match="failed with exit status 1"):
        store.is_new(source(tmp_path / "missing"))


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        ("true", "does not print what"),
        ("sh -c 'grep -o superuserP.* >&2; false'", r"secrets_store_command \(sh\) failed"),
    ],
)
def test_secrets_that_were_not_stored_stop_the_run(tmp_path, command, problem):
    (entry := tmp_path / "entry").write_text(store.text(SECRETS))
    with pytest.raises(ClusterError, match=problem) as error:
        store.save(SECRETS, NEW, source(entry, command))
    assert SECRET_VALUES["superuser"] not in str(error.value)
