"""The statements to judge, and the commands and forms in PostgreSQL's reference that they cover."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parent
# The commands that have no case, and why they cannot block a query.
HARMLESS = {
    "it begins or ends a transaction, as each case does": (
        "ABORT, BEGIN, COMMIT, COMMIT PREPARED, END, ROLLBACK, ROLLBACK PREPARED, START TRANSACTION"
    ),
    "it concerns only its own session": "DISCARD, LISTEN, LOAD, RESET, SET, SHOW, UNLISTEN, WAIT",
    "it changes no object of a database": (
        "ALTER SYSTEM, CHECKPOINT, CREATE DATABASE, CREATE GROUP, CREATE ROLE, CREATE TABLESPACE,"
        " CREATE USER, NOTIFY"
    ),
    "it fails while anything depends on its object": (
        "DROP GROUP, DROP ROLE, DROP TABLESPACE, DROP USER"
    ),
    "it names no table, and no query uses its new object before the commit": (
        "CREATE ACCESS METHOD, CREATE AGGREGATE, CREATE CAST, CREATE COLLATION, CREATE CONVERSION,"
        " CREATE DOMAIN, CREATE EVENT TRIGGER, CREATE FOREIGN DATA WRAPPER, CREATE LANGUAGE,"
        " CREATE OPERATOR, CREATE OPERATOR CLASS, CREATE OPERATOR FAMILY, CREATE SERVER,"
        " CREATE TEXT SEARCH CONFIGURATION, CREATE TEXT SEARCH DICTIONARY,"
        " CREATE TEXT SEARCH PARSER, CREATE TEXT SEARCH TEMPLATE, CREATE TRANSFORM, CREATE TYPE,"
        " CREATE USER MAPPING, IMPORT FOREIGN SCHEMA"
    ),
    "it locks a subscription, and takes only the lock of a reader on its tables": (
        "ALTER SUBSCRIPTION, CREATE SUBSCRIPTION, DROP SUBSCRIPTION"
    ),
    "it needs a label provider, and takes the lock of COMMENT": "SECURITY LABEL",
}


class Case(NamedTuple):
    """A migration. The transaction of its last statements stays open."""

    text: str
    fails: bool
    is_transactional: bool = True

    @property
    def preparation(self) -> str:
        return self.text.rpartition("; COMMIT; ")[0]

    @property
    def statements(self) -> list[str]:
        return self.text.rpartition("; COMMIT; ")[2].split("; ")


def read(version: int) -> list[Case]:
    cases = []
    for line in (FOLDER / "statements.sql").read_text().splitlines():
        text, _, comment = line.partition("-- ")
        if text and not (comment.isdigit() and version < int(comment)):
            cases += [Case(each, comment == "fails") for each in _expanded(text)]
    return cases


def _expanded(text: str) -> list[str]:
    if not (group := re.search(r"{(.*?)}", text)):
        return [" ".join(text.split())]
    texts = (text.replace(group[0], choice, 1) for choice in group[1].split("|"))
    return [each for text in texts for each in _expanded(text)]


def uncovered(reference: str, cases: list[Case]) -> Iterator[str]:
    """Yield the commands and forms in the output of psql's `\\h *` that have no case."""
    syntaxes = dict(re.findall(r"Command: +(.*)\n.*\nSyntax:\n((?s:.*?))\nURL", reference))
    assert {"ALTER TABLE", "LOCK", "SELECT"} <= {*syntaxes}
    statements = {command: list[str]() for command in syntaxes}
    for statement in (each for case in cases for each in case.statements):
        commands = [command for command in syntaxes if re.match(_start(command), statement)]
        statements[max(commands, key=len)].append(statement)
    harmless = ", ".join(HARMLESS.values()).split(", ")
    for command, syntax in syntaxes.items():
        for form in () if command in harmless else (command, *_forms(command, syntax)):
            words = r"\b.*\b".join(re.findall(r"\b[A-Z][A-Z_]+\b", form))
            if not any(re.search(rf"\b{words}\b", each) for each in statements[command]):
                yield f"{command}: {' '.join(form.split())}"


def _start(command: str) -> str:
    pattern = re.sub(r" (AS|INTO)$", r" .* \1", command)
    return pattern.replace("CREATE ", "CREATE (OR REPLACE )?") + r"\b"


def _forms(command: str, syntax: str) -> list[str]:
    """Return each form of ALTER and each locking clause, without the optional parts."""
    if command == "SELECT":
        (strengths,) = re.findall(r"FOR { (UPDATE .*?) }", syntax)
        return [f"FOR {each}" for each in strengths.split("|")]
    if command != "LOCK" and not command.startswith("ALTER"):
        return []
    while (shorter := re.sub(r"\[[^][]*]|{[^{}]*}", "", syntax)) != syntax:
        syntax = shorter
    forms = re.findall(r"(?m)^ALTER .*(?:\n .*)*", syntax)
    for choices in re.findall(r"where (?:action|option|lockmode) .*:\n((?:\n .*)+)", syntax):
        forms += re.split(r"[\n|]", choices)
    return forms
