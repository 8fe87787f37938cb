"""Where the secrets are: in a file on the control machine, or in what a command prints.

No error message and no log shows a value.
"""

import os
import re
import shlex
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from pgha.model.errors import ClusterError
from pgha.model.secrets import (
    NAMES,
    REPOSITORIES,
    SHORTEST,
    Secrets,
    check_repositories,
    document,
    git,
    parse,
)

SETTINGS = ("secrets_file", "secrets_command", "secrets_store_command")
# Seconds that a secrets command may take. The user may have to touch a security key.
COMMAND_TIMEOUT = 120
LONGEST_QUOTE = 200
MOVE_FOLDER = "as on a Windows drive in WSL, move the folder to your home directory in Linux."
# A value after "role:" or "role=" that could be a password: letters and digits, but no path.
PASSWORD_LIKE = re.compile(rf"([:=]\s*)(?=\S*\d)(?=\S*[a-zA-Z])[^\s/]{{{SHORTEST},}}")


@dataclass(frozen=True)
class Source:
    """A command that prints the secrets, or a file that holds them.

    + command: "" for a file
    + store_command: stores its stdin where `command` reads; "" if people do that
    """

    command: str
    path: Path
    store_command: str = ""

    @property
    def is_writable(self) -> bool:
        return bool(self.store_command) or not self.command

    @property
    def name(self) -> str:
        # The arguments may contain a token.
        return f"the output of {self.command.split()[0]}" if self.command else str(self.path)


def source(
    environment: Mapping[str, str],
    data: Mapping[str, Any],
    directory: Path,
    name: str = "inventory",
) -> Source:
    """Return the first source that is set: environment before settings, command before file.

    + environment: has the SETTINGS in upper case, after PGHA_; an empty value is not set
    + data: has the SETTINGS
    + directory: of the inventory; a relative secrets_file of the settings lies there
    + name: of the inventory, such as staging
    """
    variables = [f"PGHA_{name.upper()}" for name in SETTINGS]
    for values, names, parent in ((environment, variables, Path()), (data, SETTINGS, directory)):
        file_name, command_name, store_name = names
        command, store_command = _command(values, command_name), _command(values, store_name)
        if command:
            return Source(command, Path(), store_command)
        if store_command:
            raise ClusterError(f"{store_name} is set without {command_name}", "Set both.")
        if file := values.get(file_name):
            return Source("", _relative(parent / str(file)))
    file = "secrets.yml" if name == "inventory" else f"secrets-{name}.yml"
    return Source("", _relative(directory / file))


def _command(values: Mapping[str, Any], name: str) -> str:
    command = values.get(name) or ""
    if not isinstance(command, str):
        raise ClusterError(
            f"{name} is not text", "Write the command as you would type it in a shell."
        )
    return command.strip()


def save(old: Secrets | None, new: Secrets, source: Source) -> None:
    """Store secrets in place of `old`, or of none; after ClusterError, no host may get them."""
    if source.command:
        _save_by_command(old, new, source)
    elif old:
        replace(old, new, source.path)
    else:
        create(new, source.path)


def _save_by_command(old: Secrets | None, new: Secrets, source: Source) -> None:
    if _stored(source) != old:
        raise ClusterError(
            f"{source.name} has changed while this ran", "Run this again; it reads the new content."
        )
    _run(source.store_command, text(new).encode())
    if _stored(source) != new:
        raise ClusterError(
            "secrets_command does not print what secrets_store_command was given",
            "No host has the new secrets. Let both commands use the same entry of the store.",
        )


def _stored(source: Source) -> Secrets | None:
    return None if is_new(source) else read(source)


def read(source: Source) -> Secrets:
    """Return the secrets of a source; raises ClusterError when they cannot be used."""
    if not source.command:
        return read_file(source.path)
    output = _run(source.command)
    try:
        return parse(output, source.name)
    except ClusterError as error:
        raise ClusterError(error.problem, "Correct it where the command reads it.") from None


def read_file(path: Path) -> Secrets:
    """Return the secrets in a file; raises ClusterError when they cannot be used."""
    return parse(_content(path), str(path))


def is_new(source: Source) -> bool:
    """Return whether a deploy has yet to create the secrets; raises ClusterError."""
    if not source.is_writable:
        return False
    content = _existing(source)
    return content is None or bool(_only_keys(content, source.name))


def _existing(source: Source) -> bytes | None:
    """Return the content; None for a missing file, or an empty entry of a store."""
    if source.command:
        return output if (output := _run(source.command)).strip() else None
    return _content(source.path) if source.path.exists() else None


def first_keys(source: Source) -> dict[str, dict[str, str]]:
    """Return the keys of repositories if there is nothing else, as before the first deploy."""
    return _only_keys(_existing(source), source.name)


def _only_keys(content: bytes | None, name: str) -> dict[str, dict[str, str]]:
    values = {} if content is None else document.load(content, name)
    if [*values] != [REPOSITORIES]:
        return {}
    try:
        check_repositories(values[REPOSITORIES])
    except ClusterError as error:
        raise ClusterError(f"{name}: {error.problem}", error.hint) from None
    return dict(values[REPOSITORIES])


def _content(path: Path) -> bytes:
    try:
        mode, content = path.stat().st_mode, path.read_bytes()
    except OSError as error:
        raise ClusterError(
            f"could not read {path}: {error.strerror}",
            "Set secrets_file to a file that you may read.",
        ) from None
    if mode & 0o077:
        raise ClusterError(
            f"other users can read {path}",
            f"Run `chmod 600 {path}`. If that has no effect, {MOVE_FOLDER}",
        )
    return content


def text(secrets: Secrets, name: str | None = None) -> str:
    """Return the content of a secrets file, or the value of one secret."""
    if name is None:
        header = "# The secrets of the cluster. Keep a copy in a safe place, never in git.\n"
        values = {key: value for key, value in vars(secrets).items() if value}
        return header + yaml.dump(values, Dumper=_Dumper)
    values = {key: vars(secrets)[key] for key in NAMES} | dict(secrets.roles)
    if name not in values:
        raise ClusterError(
            f"there is no secret {name!r}",
            f"Secrets are {', '.join(values)}. A role with keep_password has none.",
        )
    return f"{values[name].rstrip()}\n"


def create(secrets: Secrets, path: Path) -> None:
    """Write a new secrets file with mode 0600; raises ClusterError if there is one already."""
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        if first_keys(Source("", path)):
            _write_temporary(secrets, path.resolve()).replace(path.resolve())
            return
        temporary = _write_temporary(secrets, path)
        try:
            os.link(temporary, path)  # unlike a rename, this never replaces a file
        except FileExistsError:
            raise ClusterError(
                f"{path} was created while this run started", "Run this again; it reads that file."
            ) from None
        finally:
            temporary.unlink()
    except OSError as error:
        raise ClusterError(
            f"could not write {path}: {error.strerror}",
            "Set secrets_file to a file in a directory that you may write to.",
        ) from None


def replace(old: Secrets, new: Secrets, path: Path) -> None:
    """Replace a secrets file that still contains `old`, in one step."""
    path = path.resolve()  # keep a symbolic link
    if read_file(path) != old:
        raise ClusterError(
            f"{path} was changed while this ran", "Run this again; it reads the new content."
        )
    try:
        _write_temporary(new, path).replace(path)
    except OSError as error:
        raise ClusterError(
            f"could not write {path}: {error.strerror}",
            "Nothing was changed. Make room, or correct its permissions.",
        ) from None


def write_private(path: Path, content: str) -> None:
    """Write a new file with mode 0600; raises ClusterError if there is one already."""
    try:
        git.ignore(path)
        descriptor = _create_private(path)
    except OSError as error:
        raise ClusterError(
            f"could not create {path}: {error.strerror}", "Move it away, or use another directory."
        ) from None
    with os.fdopen(descriptor, "w") as file:
        file.write(content)


def _create_private(path: Path) -> int:
    """Return the descriptor of a new file; raises ClusterError if others could read it."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    if os.fstat(descriptor).st_mode & 0o077:
        os.close(descriptor)
        path.unlink()
        raise ClusterError(
            f"cannot keep secrets in {path.parent.resolve()}: other users could read them",
            f"Where a file system ignores permissions, {MOVE_FOLDER}",
        )
    return descriptor


def _write_temporary(secrets: Secrets, path: Path) -> Path:
    """Write the secrets to a new file beside `path`, and flush it to the disk."""
    temporary = path.with_name(f".{path.name}.{os.getpid()}")
    git.ignore(path)
    git.ignore(path.with_name(f".{path.name}."), "*")  # a killed run leaves the temporary file
    descriptor = _create_private(temporary)
    try:
        with os.fdopen(descriptor, "w") as file:
            file.write(text(secrets))
            file.flush()
            os.fsync(file.fileno())
    except BaseException:  # a full disk or Ctrl-C: leave no part of the secrets behind
        temporary.unlink()
        raise
    return temporary


class _Dumper(yaml.SafeDumper):
    """Writes text with several lines as a literal block."""


_Dumper.add_representer(
    str,
    lambda dumper, value: dumper.represent_scalar(
        "tag:yaml.org,2002:str", value, style="|" if "\n" in value else None
    ),
)


def _relative(path: Path) -> Path:
    return path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path


def _run(command: str, to_store: bytes = b"") -> bytes:
    """Return what a command prints. It runs without a shell and without a terminal."""
    name, duty = ("secrets_store_command", "store") if to_store else ("secrets_command", "print")
    try:
        words = shlex.split(command)
        done = subprocess.run(
            words,
            input=to_store,
            capture_output=True,
            timeout=COMMAND_TIMEOUT,
            check=False,
        )
    except ValueError as error:
        raise ClusterError(
            f"could not parse {name}: {str(error).lower()}", "Check its quotes."
        ) from None
    except OSError as error:
        raise ClusterError(
            f"could not run {words[0]} ({name}): {error.strerror}",
            "The command runs without a shell. If it needs one, write sh -c '…'.",
        ) from None
    except subprocess.TimeoutExpired:
        raise ClusterError(
            f"{name} ({words[0]}) timed out after {COMMAND_TIMEOUT} s",
            "It cannot prompt for anything here. Log in or unlock its key before this run.",
        ) from None
    if done.returncode:
        reason = _first_line(done.stderr, to_store + done.stdout) or "(no error message)"
        raise ClusterError(
            f"{name} ({words[0]}) failed with exit status {done.returncode}: {reason}",
            f"Run it by hand. It must {duty} the content of a secrets file.",
        )
    return done.stdout


def _first_line(stderr: bytes, stdout: bytes) -> str:
    """Return the first line of an error message without anything that may be a secret."""
    line = next(iter(stderr.decode(errors="replace").strip().splitlines()), "")
    line = re.sub(rf"\b({'|'.join(NAMES)})(['\"]?\s*[:=]\s*)\S+", r"\1\2*MASKED*", line)
    line = PASSWORD_LIKE.sub(r"\1*MASKED*", line)
    for word in sorted(set(stdout.decode(errors="replace").split()), key=len, reverse=True):
        if len(word) >= SHORTEST:
            line = line.replace(word.strip("\"'"), "*MASKED*")
    return "".join(character for character in line if character.isprintable())[:LONGEST_QUOTE]
