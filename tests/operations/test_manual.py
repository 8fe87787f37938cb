"""The manual without a checkout."""

import pytest

from operations.util import manual
from pgha.errors import ClusterError


def test_hints_of_an_installed_package_name_a_command(monkeypatch: pytest.MonkeyPatch) -> None:
    hint = "See docs/etcd.md. Not /srv/docs/etcd.md, nor docs/mine.md."
    assert manual.with_commands(hint) == hint
    monkeypatch.setattr(manual, "IS_INSTALLED", True)
    assert manual.with_commands(hint) == hint.replace("docs/etcd.md", "`pgha docs etcd`", 1)


def test_a_section_is_found_by_its_words_or_its_link() -> None:
    section = manual.text("etcd", "Lost its quorum")
    assert section == manual.text("docs/etcd.md#etcd-has-lost-its-quorum")
    assert section.startswith("## etcd has lost its quorum\n")
    assert "\n## " not in section


def test_a_page_in_a_folder_is_not_taken_for_its_namesake() -> None:
    assert manual.text("figures/backups.md") != manual.text("../backups.md")
    assert manual.title("contributors/decisions") == "Decisions"


@pytest.mark.parametrize("page", ["../README", "etcd#no-such-words"])
def test_what_the_manual_lacks_is_refused(page: str) -> None:
    with pytest.raises(ClusterError, match="has no"):
        manual.text(page)


@pytest.mark.parametrize(
    ("page", "hint"),
    [("Upgrade", "Did you mean upgrades"), ("docs/fail-over.md", "mean failover"), ("x", "lists")],
)
def test_a_similar_page_is_suggested(page: str, hint: str) -> None:
    with pytest.raises(ClusterError, match=hint):
        manual.text(page)


@pytest.mark.parametrize(
    ("old", "new", "heading"),
    [("databases", "cdc", "replicate changes"), ("leaving", "hosts", "remove a lost host")],
)
def test_a_moved_section_is_found_on_its_old_page(old: str, new: str, heading: str) -> None:
    assert manual.text(old, heading) == manual.text(new, heading)
