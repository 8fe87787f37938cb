"""A user's arguments for psql as a script for bash, which keeps statements out of command lines.

Every user of a host can read command lines. So psql reads -c and -v from pipes.
"""

import re
import shlex
from collections.abc import Sequence
from getopt import GetoptError, gnu_getopt

from pgha.model.errors import ClusterError
from pgha.model.sql import literal

Options = list[tuple[str, str]]

SHORT = "aAbc:d:eEf:F:h:HlL:no:p:P:qR:sStT:U:v:VwWxXz?01"
LONG = {
    "command=": "-c", "dbname=": "-d", "file=": "-f", "host=": "-h", "port=": "-p", "set=": "-v",
    "username=": "-U", "variable=": "-v", "no-psqlrc": "-X", "list": "-l", "version": "-V",
    "single-transaction": "-1", "help": "-?", "echo-all": "-a", "echo-errors": "-b",
    "echo-queries": "-e", "echo-hidden": "-E", "log-file=": "-L", "no-readline": "-n",
    "output=": "-o", "quiet": "-q", "single-step": "-s", "single-line": "-S", "no-align": "-A",
    "csv": "--csv", "field-separator=": "-F", "html": "-H", "pset=": "-P", "tuples-only": "-t",
    "record-separator=": "-R", "table-attr=": "-T", "expanded": "-x", "no-password": "-w",
    "field-separator-zero": "-z", "record-separator-zero": "-0", "password": "-W",
}  # fmt: skip
# Comments, strings and quoted names. Plain names can contain $ and end in E.
QUOTED = re.compile(
    r"(?P<comment>--[^\n\r]*|/\*(?:/\*.*?\*/|.)*?\*/)|[eE]'(?:\\.|''|[^'\\])*'|'[^']*'|"
    r'"[^"]*"|(?P<tag>\$(?:[^\W\d]\w*)?\$).*?(?P=tag)|(?P<name>\w[\w$]*)',
    re.DOTALL,
)
# These hold no secret. On its command line, psql refuses a wrong value before it runs anything.
SWITCHES = ("ON_ERROR_STOP=", "AUTOCOMMIT=", "PROMPT1=")
PASSWORD = re.compile(r"password\s*=|://[^/@]*:[^/@]+@")


def parse(arguments: Sequence[str]) -> Options:
    """Return the options in their short form; raises ClusterError if psql has no such option."""
    try:
        options, others = gnu_getopt(list(arguments), SHORT, list(LONG))
    except GetoptError as error:
        raise ClusterError(f"psql: {error}", "Its options are in `pgha psql -?`.") from None
    short = {f"--{name.rstrip('=')}": letter for name, letter in LONG.items()}
    chosen = [*(("-U", user) for user in others[:1]), *((short.get(n, n), v) for n, v in options)]
    if any(name in ("-d", "-U") and PASSWORD.search(value) for name, value in chosen):
        raise ClusterError(
            "cannot use a password in a connection string: the host's process list would show it",
            "Leave it out. The owner needs none, and psql prompts for that of another role.",
        )
    return chosen


def words(options: Options) -> list[str]:
    """Return options as the arguments of psql."""
    return [word for each in options for word in (each if f"{each[0][1]}:" in SHORT else each[:1])]


def script(options: Options) -> str:
    """Return the commands that run psql, and end with its exit status."""
    parts, variables = [], ""
    for name, value in options:
        if name == "-c":
            parts.append(f"-f {_pipe(_as_file(value))}")
        elif name == "-v" and "=" in value and not value.startswith(SWITCHES):
            variables += "\\set {} {}\n".format(*map(_argument, value.split("=", 1)))
        else:
            parts.append(shlex.join(words([(name, value)])))
    actions = [(name, value) for name, value in options if name in ("-c", "-f")]
    # The history would keep the passwords in statements.
    start = "PSQL_HISTORY=/dev/null"
    if variables and ("-X", "") in options:
        parts = [f"-f {_pipe(variables)}", *parts, *([] if actions else ["-f -"])]
    elif variables:
        start += f" PSQLRC=<(printf %s {shlex.quote(variables)}; cat ~/.psqlrc 2>/dev/null)"
    if not actions or actions[-1][0] == "-f" or re.match(r"\\(ir?|include\w*)\s", actions[-1][1]):
        return f"{start} exec psql {' '.join(parts)}"
    # psql ends with 1 if the last -c fails. A file needs ON_ERROR_STOP for that, and ends with 3.
    last = max(number for number, word in enumerate(parts) if word.startswith("-f "))
    parts.insert(last, "-c '\\set ON_ERROR_STOP on'")
    return f"{start} psql {' '.join(parts)}; exit $(($? == 3 ? 1 : $?))"


def _as_file(command: str) -> str:
    """Return a file that does what the text of -c does."""
    bare = QUOTED.sub(lambda m: m["name"] or (" " if m["comment"] else "?") * len(m[0]), command)
    pairs = list(zip(command, bare, strict=True))
    # In a file, stdin is the rest of that file. Only \copy can read psql's own input.
    if copy := re.search(r"(?i)\bcopy\b([^;]*)\bfrom\s+stdin\b", bare):
        text = "".join(" " if kind == " " else character for character, kind in pairs)
        table, rest = text[copy.start(1) : copy.end(1)], text[copy.end() :]
        # After another FROM or TO, \copy could find a file or a program, and open it as postgres.
        is_unclear = command[0] != "\\" and re.search(r"(?i)\b(from|to)[\s.,()]", f"{table} {rest}")
        if is_unclear or bare[: copy.start()].strip() not in ("", "\\"):
            raise ClusterError(
                "cannot run COPY FROM STDIN after other text, or with another FROM or TO",
                "Give it a -c of its own, with \\copy. With -1, all of them are one transaction.",
            )
        command = f"\\copy {table} from pstdin {rest}"
    if command.startswith("\\"):
        return command.replace("\n", "\r")  # only \n ends a command of psql
    if "\\" in command:
        # psql would run \! outside of quotes, and an owner's parameters can change where those end.
        # Other text avoids this query, which would fail before ROLLBACK or break SET TRANSACTION.
        data = f"pg_catalog.decode('{command.encode(errors='surrogateescape').hex()}', 'hex')"
        return f"SELECT pg_catalog.convert_from({data}, 'UTF8') \\gexec"
    # The text stays one request, and thus one transaction, and psql replaces no :name in it.
    return "".join(f"\\{character}" if kind in ";:" else character for character, kind in pairs)


def _argument(text: str) -> str:
    return literal(text.replace("\\", "\\\\").replace("\n", "\\n"))


def _pipe(text: str) -> str:
    return f"<(printf %s {shlex.quote(text)})"  # printf is a part of bash, and no process
