"""Write docs/settings.md: every setting, its meaning and limits, and what a change costs.

python -m pgha.model.settings.reference

Meanings are the comments in group_data/all.py, all else comes from the types of the settings.
"""

import ast
import re
import runpy
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from pgha.model.settings import COMPONENTS, EFFECTS
from pgha.model.settings.types import Effect

ROOT = Path(__file__).resolve().parents[3]
PAGE = ROOT / "docs" / "settings.md"
SETTINGS = ROOT / "group_data" / "all.py"
INTRODUCTION = """\
# Settings

Set these in `group_data/all.py` in the folder of your cluster, and deploy. `pgha plan` shows what
that will cost. A deploy refuses unknown names and invalid values before it changes any host.
`pgha deploy --set name=value` overrides a setting for one run.

Directories are absolute paths with at least two levels, and files are relative to the inventory.
Networks have no host bits, and URLs no slash at the end. The last column says what a change costs:

| Change | Effect |
|---|---|
"""
LABELS = {
    Effect.LATER: "none",
    Effect.RELOAD: "reload",
    Effect.OBJECTS: "SQL",
    Effect.ADDRESS: "reconnect",
    Effect.ETCD: "etcd",
    Effect.PARAMETERS: "restart",
    Effect.PRIMARY: "switchover",
    Effect.NEXT_START: "deferred",
    Effect.CONFIRMED: "confirm",
    Effect.FIXED: "fixed",
}
CHANGES = {
    Effect.LATER: "applies from the next run, without a restart",
    Effect.CONFIRMED: "changes where backups are stored; an empty place needs `--new-repository`",
    Effect.FIXED: "is refused on a running cluster",
}
# Error messages need the whole description of a type. The page leaves out what its introduction,
# or the setting's name, default and meaning, already say.
REPETITIONS = re.compile(
    r"^(a port from|True or False|an absolute path with at least|a command,|a \w+ as in ).*"
    r"|^an OnCalendar expression of systemd, such as [^,]+(, or )?"
    r"|^a number of \w+, |^a list of |, or (None|\[\]|\"\")$"
    r"|, relative to the inventory| without host bits| without a slash at the end|^the path of "
)
# Settings that belong to no component: their values, and the effect of a change.
OTHERS = {
    "secrets_file": ("a file", Effect.LATER),
    "secrets_store_command": ('a command, or ""', Effect.LATER),
    "secrets_command": ('a command, or ""', Effect.LATER),
}
SECTION = re.compile(r"# --- (.+?) -+$")
PROFILES = re.compile(r"\(fast (\d+), relaxed (\d+)\)")
ENTRY = re.compile(r'"([^"]+)" in (?:docs)/(\S+\.md)')


def page() -> str:
    """Return the page, in the order of group_data/all.py."""
    text = INTRODUCTION
    text += "".join(f"| {LABELS[effect]} | {CHANGES.get(effect, effect)} |\n" for effect in Effect)
    values, limits = defaults(), dict(OTHERS)
    for model in COMPONENTS.values():
        for name, field in model.model_fields.items():
            full_name = model.prefix + name
            limits[full_name] = field.description or "", EFFECTS[full_name]
    # A new endpoint or CA only reloads services, but readers look for the cost of another bucket.
    limits["pgbackrest_bucket"] = limits["pgbackrest_bucket"][0], Effect.CONFIRMED
    for name, section, meaning in _documented():
        if section:
            title, _, note = section.partition(": ")
            text += f"\n## {title}\n\n"
            text += f"{with_links(note[0].upper() + note[1:])}.\n\n" if note else ""
            text += "| Setting and default | Meaning and values | Change |\n|---|---|---|\n"
        if not meaning.endswith("."):
            raise SystemExit(f"{name} needs a comment in group_data/all.py, in whole sentences")
        description, effect = limits[name]
        default = _default(values[name])
        allowed = REPETITIONS.sub("", description).removesuffix(f", such as {default.strip('`')}")
        details = f"<br>*{allowed}*" if allowed else ""
        text += with_links(
            f"| **`{name}`**<br>{default} | {meaning}{details} | {LABELS[effect]} |\n"
        )
    return text


def with_links(text: str) -> str:
    """Turn references such as `"Add a repository" in docs/backups.md` into links."""

    def link(entry: re.Match[str]) -> str:
        anchor = re.sub(r"[^\w -]", "", entry[1].lower()).replace(" ", "-")
        return f"[{entry[1]}]({entry[2]}#{anchor})"

    return ENTRY.sub(link, text)


def defaults() -> dict[str, Any]:
    """Return the settings in group_data/all.py, in their order."""
    values = runpy.run_path(str(SETTINGS))
    return {name: value for name, value in values.items() if not name.startswith("_")}


def _documented() -> Iterator[tuple[str, str, str]]:
    """Yield each setting with the title of the section that it begins, or "", and its comments."""
    lines = SETTINGS.read_text().splitlines()
    section, end = "", 0
    for statement in ast.parse(SETTINGS.read_text()).body:
        before, start = lines[end : statement.lineno - 1], statement.lineno - 1
        end = statement.end_lineno or statement.lineno
        if not isinstance(statement, ast.Assign):
            continue
        comments = list[str]()
        for line in before:
            if title := SECTION.match(line):
                section, comments = title[1], []
            elif line:
                comments.append(line)
        if start + 1 == end:
            comments += re.findall(r" {2,}(# .+)$", lines[start])
        yield ast.unparse(statement.targets[0]), section, _text(comments)
        section = ""


def _text(comments: list[str]) -> str:
    """Return comments as text; indented values, such as "#   quorum   One …", begin a new line."""
    text = ""
    for comment in comments:
        if value := re.match(r"# {3}(\w+) {2,}(.+)", comment):
            text += f"<br>`{value[1]}`: {value[2]}"
        else:
            text += f" {comment.removeprefix('#').strip()}"
    return PROFILES.sub(r"(\1; `relaxed`: \2)", text.strip())


def _default(value: Any) -> str:
    if isinstance(value, dict) and len(value) > 1:
        return "<br>".join(f"`{name}: {_literal(item)}`" for name, item in value.items())
    return f"`{_literal(value)}`"


def _literal(value: Any) -> str:
    return repr(value).replace("'", '"')


if __name__ == "__main__":
    PAGE.write_text(page())
