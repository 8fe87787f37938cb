"""Sources of secrets: their order, and commands that print secrets."""

import os
import shlex
import sys
from pathlib import Path
from unittest.mock import patch

import pytest

from pgha.model.errors import ClusterError
from pgha.model.secrets import store
from pgha.model.secrets.store import Source, read, source, text
from tests.support.clusters import APP_PASSWORD, SECRETS
from tests.support.refusals import in_form

# situation: (environment, settings, expected command, expected file)
SOURCES = {
    "nothing": ({}, {}, "", "secrets.yml"),
    "empty": ({"PGHA_SECRETS_FILE": ""}, {"secrets_command": " "}, "", "secrets.yml"),
    "settings_file": ({}, {"secrets_file": "/x/s.yml"}, "", "/x/s.yml"),
    "settings_command": ({}, {"secrets_command": "pass a", "secrets_file": "x"}, "pass a", "."),
    "environments_file": (
        {"PGHA_SECRETS_FILE": "/e.yml"},
        {"secrets_command": "pass a", "secrets_file": "x"},
        "",
        "/e.yml",
    ),
    "environments_command": (
        {"PGHA_SECRETS_COMMAND": "pass e", "PGHA_SECRETS_FILE": "/e.yml"},
        {"secrets_command": "pass a"},
        "pass e",
        ".",
    ),
    "working_directory": ({}, {"secrets_file": str(Path.cwd() / "a" / "s.yml")}, "", "a/s.yml"),
}


@pytest.mark.parametrize(("environment", "data", "command", "file"), SOURCES.values(), ids=SOURCES)
def test_source(environment: dict[str, str], data: dict[str, str], command: str, file: str) -> None:
    assert source(environment, data, Path()) == Source(command, Path(file))


def test_refuses_a_command_that_is_not_text() -> None:
    with pytest.raises(ClusterError, match="secrets_command is not text"):
        source({}, {"secrets_command": ["sops", "-d"]}, Path())


def python(script: str) -> str:
    """Return a command that runs a line of Python."""
    return f"{shlex.quote(sys.executable)} -c {shlex.quote(script)}"


def test_reads_secrets_from_a_command() -> None:
    command = python(f"print({text(SECRETS)!r})")
    assert read(Source(command, Path())) == SECRETS


def test_reads_secrets_from_a_file(tmp_path: Path) -> None:
    path = tmp_path / "secrets.yml"
    path.write_text(text(SECRETS))
    path.chmod(0o600)
    assert read(Source("", path)) == SECRETS


def test_runs_a_command_without_a_shell(tmp_path: Path) -> None:
    with pytest.raises(ClusterError, match="is not a YAML mapping"):
        read(Source(f"echo $HOME > {tmp_path}/file; true", Path()))
    assert list(tmp_path.iterdir()) == []


LEAKY = f"import sys; print('app: {APP_PASSWORD}'); "
FAILURES = {
    "no_such_program": (
        "nosuch-program -d x",
        "could not run nosuch-program (secrets_command): No such file",
    ),
    "open_quote": ("pass 'a", "could not parse secrets_command: no closing quotation"),
    "exit_status": (
        python("import sys; sys.exit('no key\\nmore')"),
        "failed with exit status 1: no key",
    ),
    "empty_message": (
        python("import sys; sys.exit(7)"),
        "failed with exit status 7: (no error message)",
    ),
    "quoted_secret": (
        python(LEAKY + f"sys.exit('bad: {APP_PASSWORD}')"),
        "exit status 1: bad: *MASKED*",
    ),
    "quoted_line": (python(f"import sys; sys.exit('in app: {APP_PASSWORD}')"), "in app: *MASKED*"),
    "incomplete": (python(f"print('app: {APP_PASSWORD}')"), "the secret superuser is missing"),
    "prints_nothing": ("true", "is not a YAML mapping"),
    "prints_invalid_yaml": (python(f"print('{{{APP_PASSWORD}')"), "not valid YAML"),
}


@pytest.mark.parametrize(("command", "problem"), FAILURES.values(), ids=FAILURES)
def test_refuses_a_failed_command(command: str, problem: str) -> None:
    with pytest.raises(ClusterError) as caught:
        read(Source(command, Path()))
    assert problem in in_form(caught.value).problem
    assert APP_PASSWORD not in str(caught.value)
    assert caught.value.__cause__ is None


def test_refuses_a_command_that_hangs() -> None:
    with patch.object(store, "COMMAND_TIMEOUT", 0.2), pytest.raises(ClusterError) as caught:
        read(Source(python("import time; time.sleep(60)"), Path()))
    assert "timed out after" in in_form(caught.value).problem


def test_no_secret_is_written_where_permissions_have_no_effect(tmp_path: Path) -> None:
    def open_for_all(path: Path | str, *arguments: int) -> int:
        descriptor = os_open(path, *arguments)
        if Path(path).parent == tmp_path:
            os.fchmod(descriptor, 0o777)
        return descriptor

    os_open = os.open
    with patch("os.open", open_for_all), pytest.raises(ClusterError, match="Windows drive in WSL"):
        store.create(SECRETS, tmp_path / "secrets.yml")
    assert [path.name for path in tmp_path.iterdir()] == [".gitignore"]
