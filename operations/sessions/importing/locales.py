"""The encoding and the sort order of a new database."""

import re

from pgha.model.settings.databases import WITHOUT_ICU
from pgha.model.sql import literal
from pgha.operations.sessions.importing.catalog import Locale

CODE_POINTS = re.compile(r"C|POSIX|C\.UTF-?8|PG_UNICODE_FAST", re.IGNORECASE)


def nearest(source: Locale) -> Locale:
    """Return a locale that sorts like that of the source, and that every host of a cluster has.

    A locale of the C library would have to be installed on each of them, also on future ones. ICU
    is part of PostgreSQL's packages.
    """
    encoding = source["encoding"]
    has_letters = encoding == "UTF8" and source["ctype"] not in ("C", "POSIX")
    ctype = "C.UTF-8" if has_letters else "C"
    if source["provider"] != "libc":
        return {**source, "ctype": ctype}
    if CODE_POINTS.fullmatch(source["name"]) or encoding in WITHOUT_ICU:
        return Locale(encoding=encoding, provider="builtin", name=ctype, ctype=ctype, rules=None)
    language = re.match(r"[a-z]{2,3}([_-][A-Z]{2})?\b", source["name"])
    name = language[0].replace("_", "-") if language else "und"  # Windows has names of its own
    return Locale(encoding=encoding, provider="icu", name=name, ctype=ctype, rules=None)


def options(locale: Locale) -> str:
    """Return the options of CREATE DATABASE for what `nearest` has returned."""
    provider = locale["provider"]
    rules = f" ICU_RULES {literal(locale['rules'])}" if locale["rules"] else ""
    return (
        f"TEMPLATE template0 ENCODING {literal(locale['encoding'])} LOCALE '{locale['ctype']}'"
        f" LOCALE_PROVIDER {provider} {provider.upper()}_LOCALE {literal(locale['name'])}{rules}"
    )


def order(locale: Locale) -> str:
    """Return how a locale sorts, as in "sorts by character codes"."""
    if CODE_POINTS.fullmatch(locale["name"]):
        return "character codes"
    return f"{locale['name']} of {'ICU' if locale['provider'] == 'icu' else 'the C library'}"


def normalized(name: str) -> str:
    """Return the same name for de_DE.UTF-8 and de_DE.utf8, as the C library does."""
    return re.sub(r"\.utf-?8", ".utf8", name, flags=re.IGNORECASE)
