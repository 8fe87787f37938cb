"""Read the YAML of the secrets. Errors give a position, since PyYAML's own would quote secrets."""

import re
import unicodedata
from typing import Any

import yaml

from pgha.model.errors import ClusterError

# What editors and web pages put in place of a space, a colon or a quote. No secret contains them.
TYPOGRAPHIC = "\u00a0\u2000-\u200d\u2018-\u201e\u202f\u2060\u3000\ufeff\uff1a"
# In or right after a name, one of them can leave valid YAML with another meaning.
IN_NAME = re.compile(rf"^[ \w.@-]*(?:: *)?[{TYPOGRAPHIC}]", re.MULTILINE)
FORM = "Write lines such as `superuser: '…'`, with the same indentation for all roles."


def load(content: bytes, source: str) -> dict[Any, Any]:
    """Return the mapping in a document, or raise ClusterError with its `source`."""
    text = _decode(content, source)
    if found := IN_NAME.search(text):
        raise _error(source, text, found.end() - 1)
    try:
        values = yaml.safe_load(text)
    except yaml.MarkedYAMLError as error:
        raise _error(source, text, _position(error, text)) from None
    except ValueError:  # a value looks like a date, but is none
        values = None
    if not isinstance(values, dict):
        raise ClusterError(f"{source} is not a YAML mapping", FORM)
    return values


def _decode(content: bytes, source: str) -> str:
    """Return the text as YAML defines it, which includes the encodings of Windows."""
    try:
        return str(yaml.reader.Reader(content).prefix(len(content))).strip("\ufeff\0")
    except yaml.reader.ReaderError as error:
        if error.encoding == "unicode":
            problem = f"character {error.position + 1} is a control character"
            raise ClusterError(f"{source}: {problem}", "Delete it.") from None
        raise ClusterError(f"{source} is not UTF-8", "Save it as UTF-8.") from None


def _position(error: yaml.MarkedYAMLError, text: str) -> int:
    """Return where the mistake is. The scanner notices a missing colon or quote only later."""
    noticed = error.problem_mark.index if error.problem_mark else 0
    is_late = isinstance(error, yaml.scanner.ScannerError) and not text.startswith("\t", noticed)
    return error.context_mark.index if is_late and error.context_mark else noticed


def _error(source: str, text: str, index: int) -> ClusterError:
    lines, character = text[:index].split("\n"), text[index : index + 1]
    place = f"{source}, line {len(lines)}, column {len(lines[-1]) + 1}"
    if character == "\t":
        return ClusterError(f"{place}: a tab", "Replace it with spaces.")
    if re.match(f"[{TYPOGRAPHIC}]", character):
        name = unicodedata.name(character).lower()
        problem = f"{place}: the character U+{ord(character):04X} ({name})"
        return ClusterError(problem, "Delete it, or type a plain space, colon or quote instead.")
    return ClusterError(f"{place}: not valid YAML", FORM)
