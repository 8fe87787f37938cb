"""git adds no file that `ignore` was given, whatever its name and the rules that exist."""

import subprocess

import pytest

from pgha.model.secrets.git import ignore

NAMES = ("a.key", "a b.key", "#a", "!a", "[a].key", "*", "a\\b", "ä ", ":a")
RULES = (b"", b"other", b"!*\r\n", b"/a.key\n!a.key\n", b"\xff\xfe")


@pytest.mark.parametrize("rules", RULES)
def test_git_adds_all_but_these_files(tmp_path, rules):
    subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
    (tmp_path / ".gitignore").write_bytes(rules)
    for name in NAMES * 2:
        ignore(tmp_path / name)
    for name in (*NAMES, "kept"):
        (tmp_path / name).touch()
    added = subprocess.check_output(["git", "add", "-n", "."], cwd=tmp_path, text=True)
    assert added.splitlines() == ["add '.gitignore'", "add 'kept'"]
    lines = (tmp_path / ".gitignore").read_bytes().splitlines()
    assert len(lines) == len(rules.splitlines()) + len(NAMES)
