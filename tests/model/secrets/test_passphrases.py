"""Former passphrases in the secrets."""

from dataclasses import replace

import pytest

from pgha.model.errors import ClusterError
from pgha.model.secrets import parse, rotate_passphrases, store
from tests.support.clusters import SECRETS

OWN = {"key": "k", "passphrase": "one-of-its-own"}
FIRST = replace(SECRETS, repositories={"far": OWN, "clone_source": OWN})


def test_each_repository_gets_a_new_passphrase_and_folder_and_keeps_the_former_ones():
    second = rotate_passphrases(FIRST, ["main", "far"])
    third = rotate_passphrases(second, ["main", "far", "added"])
    for name in ("main", "far"):
        every = [each.passphrase(name) for each in (FIRST, second, third)]
        assert third.passphrases(name) == dict(enumerate(every, 1))
        assert len({*every}) == 3
    folders = [third.folder(name) for name in ("main", "added", "clone_source")]
    assert folders == ["/passphrase-3", "/passphrase-2", ""]
    assert (third.repositories["clone_source"], third.key("far", "key")) == (OWN, "k")
    assert third.generation == FIRST.generation + 2
    assert parse(store.text(third).encode(), "file") == third


def test_secrets_without_a_rotation_stay_as_they_were():
    assert "former" not in store.text(FIRST)


def test_the_numbers_may_be_text_as_in_json():
    text = store.text(FIRST) + 'former_passphrases: {"main": {"1": "old"}}\n'
    assert parse(text.encode(), "file").former_passphrases == {"main": {1: "old"}}


@pytest.mark.parametrize("value", ["x", "{main: x}", "{main: {one: x}}", "{main: {1: 7}}"])
def test_malformed_former_passphrases_are_refused(value):
    with pytest.raises(ClusterError, match="a number and a text"):
        parse(f"{store.text(FIRST)}former_passphrases: {value}\n".encode(), "file")
