"""The manual without a checkout."""

import re

import pytest

from pgha.model.errors import ClusterError
from pgha.operations.util import manual, manual_search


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
    assert manual.text("contributors/backups.md") != manual.text("../backups.md")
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


def test_the_changelog_is_a_page():
    assert manual_search.lookup("changelog", "0.3.0").startswith("## 0.3.0")


@pytest.mark.parametrize(
    ("message", "link"),
    [
        (
            "Warning: no member is promoted: the last commit may be only on shop-node1",
            "failover#no-member-is-promoted",
        ),
        ("NO  MEMBER IS PROMOTED", "failover#no-member-is-promoted"),
        ("Warning: node1 is down: its disk hangs", "failover#a-member-hangs"),
        ("etcd has no quorum", "etcd#etcd-has-lost-its-quorum"),
        ("BackupTooOld", "alerts#backuptooold"),
        (
            'HINT: See "A disk\n  fills up" in `pgha docs troubleshooting`.',
            "troubleshooting#a-disk",
        ),
    ],
)
def test_a_message_leads_to_its_section(message, link):
    for first, rest in ((message, ""), message.partition(" ")[::2]):
        assert manual_search.lookup(first, rest).startswith(f"From `pgha docs {link}")


def test_each_message_of_the_index_finds_the_entry_of_its_row():
    rows = re.findall(r"(?m)^\|(.+?)\|.*?]\((.+?)\)", manual.text(manual_search.INDEX))
    pairs = [
        (text, link) for cell, link in rows for text in re.findall("`(.+? .+?)`(?:[,; ])", cell)
    ]
    assert len(pairs) > 30
    for text, link in pairs:
        found = manual_search.search(text.replace("…", "shop-node2"))
        assert any(each.endswith(link.replace(".md", "")) for each in found[:2]), (text, found)


@pytest.mark.parametrize("text", ['"', "*", "", "zzzz:(", "restoer.md", "\udcff"])
def test_a_search_without_a_result_is_refused(text):
    with pytest.raises(ClusterError, match="the manual has no page"):
        manual_search.lookup(text, "")
