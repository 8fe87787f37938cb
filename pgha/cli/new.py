"""Create the folder of a cluster, or add to a project of pyinfra what it lacks."""

import re
from collections.abc import Mapping
from ipaddress import ip_network
from pathlib import Path
from textwrap import indent
from typing import Any

import click

from pgha.cli import new_bucket
from pgha.model.errors import ClusterError
from pgha.model.inventory.examples import BACKUP, CLUSTER, DATABASE, HAPROXY
from pgha.model.settings.literals import wrapped
from pgha.operations.util import files

NAME = re.compile(r"[a-z][a-z0-9-]{0,49}")
TARGETS = {
    "inventory.py": "inventory.py.j2",
    "group_data/all.py": "settings.py.j2",
    ".gitignore": "gitignore.j2",
    "deploy.py": "deploy.py.j2",
    "config.py": "config.py.j2",
}
# What the files contain if nothing is given.
EXAMPLES: dict[str, Any] = {
    "database": DATABASE,
    "haproxy": [HAPROXY],
    "backup": BACKUP,
    "clients": ["10.0.0.0/8"],
    "user": "deploy",
}
QUESTIONS = {
    "database": "Addresses of the database hosts",
    "haproxy": "Addresses of the HAProxy hosts",
    "backup": "Where backups go: a bucket such as s3://NAME, or the address of a repository host",
    "clients": "Networks whose clients may connect",
    "user": "User that logs in to the hosts with SSH",
}


def create(folder: Path, given: Mapping[str, str | None], asks: bool) -> list[Path]:
    """Write the missing files of a cluster, which has the folder's name. Returns their paths.

    It changes no file that exists, but prints the lines that such a file needs.

    + given: the answers to QUESTIONS that options have given
    + asks: ask for the others; otherwise, the files have examples
    """
    lacking = [target for target in TARGETS if not _is_complete(folder, target)]
    if "inventory.py" not in lacking and (any(given.values()) or not lacking):
        raise ClusterError(f"{folder} has a cluster already", "Choose another name, or edit it.")
    values: dict[str, Any] = EXAMPLES | {"bucket": ""}
    bucket: dict[str, str] = {}
    if {"inventory.py", "group_data/all.py"} & {*lacking}:
        values["name"] = _name(folder)
    if "inventory.py" in lacking:
        answers, bucket = _answers(given, asks)
        values |= answers
    written = []
    for target in lacking:
        path, text = folder / target, files.render(f"cluster/{TARGETS[target]}", **values)
        if path.exists():
            lines = text.rpartition('"""\n\n')[2]  # without the docstring
            click.echo(f"Add this to {path}:\n\n{indent(lines, '    ')}")
        else:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            written.append(path)
    return written + (new_bucket.write_keys(bucket, folder / "secrets.yml", asks) if bucket else [])


def _is_complete(folder: Path, target: str) -> bool:
    """Return whether a folder has what one of TARGETS provides."""
    path = folder / target
    text = path.read_text(errors="replace") if path.is_file() else ""
    match target:
        case "deploy.py":  # with the line in config.py, it may make the call in any way
            return path.is_file() and ("pyinfra_pgha" in text or _is_complete(folder, "config.py"))
        case "config.py":
            return "pyinfra_pgha" in text
        case ".gitignore":
            return path.is_file()  # pgha adds each private file when it writes it
        case "inventory.py":
            return bool(CLUSTER.search(text))
    # New settings would change a cluster that has been deployed with the defaults.
    return "cluster_name" in text or _is_complete(folder, "inventory.py")


def _name(folder: Path) -> str:
    name = folder.resolve().name
    if folder.is_dir() and any(folder.iterdir()):  # a project cannot choose another name
        name = re.sub("[^a-z0-9]+", "-", name.lower()).strip("-")
    if not NAME.fullmatch(name):
        raise ClusterError(
            f"a cluster cannot have the name {name!r}",
            "Use lower-case letters, digits and dashes, with a letter first.",
        )
    return name


def _answers(given: Mapping[str, str | None], asks: bool) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the values for the templates, and the bucket if backups go to one."""
    answers, examples = dict[str, Any](), EXAMPLES
    bucket: dict[str, str] = {}
    for key in QUESTIONS:
        answers[key] = _answer(key, given.get(key), examples[key], asks)
        if key == "backup" and "://" in answers[key]:
            bucket = new_bucket.describe(answers[key], given, asks)
        if len(hosts := answers["database"]) == 1:  # by default, this host runs everything
            examples = EXAMPLES | {"haproxy": hosts, "backup": hosts[0]}
        elif asks:
            examples = EXAMPLES | {"haproxy": hosts}
    if bucket and answers["haproxy"] == [HAPROXY]:  # three hosts are a whole cluster
        answers["haproxy"] = answers["database"]
    answers["bucket"] = bucket and wrapped(bucket)
    return answers, bucket


def _answer(key: str, given: str | None, example: Any, asks: bool) -> Any:
    """Return what an option has given, what the user types, or the example."""
    if given is None and asks:
        default = " ".join(example) if isinstance(example, list) else example
        is_made_up = example in (DATABASE, [HAPROXY], BACKUP)
        given = click.prompt(QUESTIONS[key], default=None if is_made_up else default, err=True)
    if given is None:
        return example
    words = re.split(r"[\s,]+", given.strip())
    if key == "clients":
        for word in words:
            _require_network(word)
    if any(re.search(r"[^\w.:/-]", word) for word in words) or not all(words):
        raise ClusterError(f"{given!r} cannot be used", "Separate values by a comma.")
    if isinstance(example, list):
        return words
    if len(words) > 1:
        raise ClusterError(f"{given!r} has several values", "Give one.")
    return words[0]


def _require_network(text: str) -> None:
    try:
        ip_network(text)
    except ValueError as error:
        raise ClusterError(
            f"{text} is not a network: {error}", "Use one such as 10.0.0.0/8, or an address."
        ) from None
