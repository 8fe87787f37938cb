"""Messages, comments and alerts refer to entries of the documentation that exist.

`make docs` checks the links between its pages.
"""

import ast
import re
import tomllib
from pathlib import Path
from typing import Any

import tests.reference
from pgha.model.deploy import record
from pgha.model.settings import backup_gaps, reference
from pgha.model.systems import platforms_page
from pgha.model.tasks import TASKS
from pgha.operations.checks import CHECKS
from tests.support.alerts import ALERTS
from tests.support.clusters import ROOT, cluster_with

FOLDERS = ("day2", "group_data", "operations", "pgha", "templates")
PAGES = {
    str(page.relative_to(ROOT)): re.findall(r"^#+ (.+)$", page.read_text(), re.MULTILINE)
    for page in (ROOT / "docs").rglob("*.md")
}
"""The headings of each page, such as docs/restore.md."""


def texts(path: Path) -> list[str]:
    """Return the strings and comments of a Python file, or the whole text of a template."""
    text = path.read_text()
    if path.suffix != ".py":
        return [text.replace("\n#", "\n")]
    constants = [node.value for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Constant)]
    return [*map(str, constants), " ".join(re.findall(r"# (.+)", text))]


def all_texts() -> list[str]:
    paths = [*ROOT.glob("*.py"), *(path for name in FOLDERS for path in (ROOT / name).rglob("*.*"))]
    return [
        " ".join(text.split())
        for path in paths
        if path.suffix in (".py", ".j2")
        for text in texts(path)
    ]


def test_references_name_entries_and_pages_that_exist() -> None:
    found = [text for text in all_texts() if "docs/" in text]
    entries = {
        entry for text in found for entry in re.findall(r'"([^"]+)" in (docs/\S+\.md)', text)
    }
    assert len(entries) > 20
    assert {(name, page) for name, page in entries if name not in PAGES.get(page, [])} == set()
    pages = {page for text in found for page in re.findall(r"docs/[\w/-]+\.md", text)}
    assert pages - PAGES.keys() == set()


def test_each_alert_links_to_an_entry() -> None:
    links = [rule["annotations"]["runbook"].split("#") for rule in ALERTS]
    anchors = {
        page: [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings]
        for page, headings in PAGES.items()
    }
    assert [link for link in links if link[1] not in anchors[link[0]]] == []


def test_each_row_of_who_can_reach_what_names_tests_that_exist() -> None:
    section = (ROOT / "docs/security.md").read_text().partition("## Who can reach what")[2]
    rows = re.findall(r"^\| (.+?) \|", section.partition("\n## ")[0], re.MULTILINE)[1:]
    by_row = tomllib.loads((ROOT / "tests/security.toml").read_text())
    sources = "".join(path.read_text() for path in (ROOT / "tests").rglob("test_*.py"))
    tests = set(re.findall(r"^def (test_\w+)", sources, re.MULTILINE))
    assert len(rows) > 10
    assert [row for row in rows if not by_row.get(row)] == []
    assert {name for names in by_row.values() for name in names} - tests == set()


def test_the_site_lists_every_page() -> None:
    text = (ROOT / "zensical.toml").read_text()
    tomllib.loads(text)
    listed = re.findall(r'"([\w/-]+\.md)"', text)
    assert sorted(f"docs/{page}" for page in listed) == sorted(PAGES)


def test_the_pages_of_commands_checks_and_alerts_are_current() -> None:
    for path, page in tests.reference.PAGES.items():
        assert path.read_text() == page(), "run `make reference`"
    assert PAGES["docs/checks.md"][1:] == ["hosts", *(check.name for check in CHECKS)]
    assert {rule["alert"] for rule in ALERTS} < {*PAGES["docs/alerts.md"]}


def test_the_page_of_commands_has_every_task() -> None:
    page = tests.reference.COMMANDS_PAGE.read_text()
    entries = re.findall(r"^- \*\*`pgha (.+)", page, re.MULTILINE)
    words = [re.findall(r"[\w-]+", entry) for entry in entries]
    for name, *rest in map(str.split, TASKS):
        assert any(entry[0] == name and {*rest} <= {*entry} for entry in words), (name, rest)


def test_the_page_of_settings_is_current() -> None:
    current = (ROOT / "docs" / "settings.md").read_text()
    assert current == reference.page(), "run `make reference`"


def test_the_tables_of_systems_and_versions_are_current() -> None:
    text = platforms_page.PAGE.read_text()
    assert "| Debian 13 | **tested** |" in text
    assert text == platforms_page.page(text), "run `make reference`"


def test_the_changelog_begins_with_the_version_of_this_project() -> None:
    newest = re.search(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    assert newest is not None
    assert newest[1] in ("Unreleased", record.version())


def example(page: str, text: str) -> dict[str, Any]:
    """Return the settings in the first block of Python that contains a text."""
    blocks = re.findall(r"```python\n(.*?)```", (ROOT / "docs" / page).read_text(), re.DOTALL)
    name, _, value = next(block for block in blocks if text in block).partition("=")
    return {name.strip(): ast.literal_eval(value.strip())}


def test_the_example_of_repositories_raises_no_alert() -> None:
    cluster = cluster_with(**example("backups.md", "pgbackrest_repositories"))
    limit = cluster.verify.max_backup_age_hours
    assert backup_gaps.warnings(cluster.pgbackrest.all_repositories, limit) == []


def test_both_roles_of_an_application_get_a_password() -> None:
    assert cluster_with(**example("secrets.md", "app_b")).password_roles[1:] == ("app_a", "app_b")
