"""Connection strings, as URLs and as keyword=value pairs. No error shows a password."""

import re
import shlex
from collections.abc import Mapping
from urllib.parse import unquote

from pgha.model.errors import ClusterError
from pgha.model.postgres import session

HINT = (
    "Use postgresql://USER@HOST:PORT/DATABASE, or 'host=… user=… dbname=…'. In a URL, write"
    " special characters with %, such as %40 for @."
)
URL = re.compile(
    r"postgres(?:ql)?://(?:(?P<user>[^:@/?]*)(?::(?P<password>[^@/?]*))?@)?"
    r"(?P<hosts>[^/?@]*)(?:/(?P<dbname>[^?]*))?(?:\?.*)?",
    re.DOTALL,
)
HOST = re.compile(r"(?:\[([^]]+)]|([^:]*))(?::(\d*))?")
PAIR = re.compile(r"\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s'\\]|\\.)+))\s*", re.DOTALL)
# These would appear in the arguments of psql, or name a file that a new database host lacks.
REFUSED = ("sslpassword", "oauth_client_secret", "scram_client_key", "service", "passfile")
OLDEST = 12
# Timeouts of the role or the database would end a long copy.
NO_LIMITS = session.options(OLDEST, "limits")
# Amounts of money travel as text, whose format depends on the locale.
FOR_COPIES = f"{NO_LIMITS} -c lc_monetary=C"
# A server that has disappeared is noticed within a minute.
DEFAULTS = {
    "connect_timeout": "10", "keepalives_idle": "20", "keepalives_interval": "10",
    "keepalives_count": "4", "tcp_user_timeout": "60000",
}  # fmt: skip
# The errors of libpq if a server does not meet what `secured` adds.
NO_TLS = "server does not support SSL"
NOT_AUTHENTICATED = re.compile(
    f"{NO_TLS}|channel binding|could not find digest|certificate (file|for|verify failed)"
)


def parse(text: str) -> dict[str, str]:
    """Return libpq's keywords and their values; raises ClusterError."""
    values = _of_url(text) if re.match(r"\w+://", text) else _of_pairs(text)
    values = {key: value for key, value in values.items() if value}
    for key in REFUSED:
        if key in values:
            raise ClusterError(f"the source cannot contain {key}", "Leave it out.")
    for key in ("hostaddr" if "hostaddr" in values else "host", "user", "dbname"):
        if key not in values:
            raise ClusterError(f"the source has no {key}", HINT)
    return values


def _of_url(text: str) -> dict[str, str]:
    url = URL.fullmatch(text)
    hosts = [HOST.fullmatch(host) for host in url["hosts"].split(",")] if url else []
    pairs = [pair.partition("=") for pair in text.partition("?")[2].split("&") if pair]
    if not (url and all(hosts) and all(sign for _, sign, _ in pairs)):
        raise ClusterError("the source is not a valid URL", HINT)
    values = {
        "host": ",".join(host[1] or host[2] for host in hosts if host),
        "port": ",".join(host[3] or "5432" for host in hosts if host),
        **{key: url[key] or "" for key in ("user", "password", "dbname")},
        **{key: value for key, _, value in pairs},
    }
    return {key: unquote(value) for key, value in values.items()}


def _of_pairs(text: str) -> dict[str, str]:
    values, position = {"port": "5432"}, 0
    while position < len(text):
        pair = PAIR.match(text, position)
        if not pair:
            raise ClusterError("the source is neither a URL nor a connection string", HINT)
        values[pair[1]] = re.sub(r"\\(.)", r"\1", pair[2] or pair[3] or "", flags=re.DOTALL)
        position = pair.end()
    return values


def secured(values: Mapping[str, str]) -> dict[str, str]:
    """Return an address that needs TLS and an authenticated server, unless it has an sslmode.

    Keywords override the variables and service files of a host, so these cannot weaken it.
    """
    # With `require`, libpq would verify no name, and nothing at all if the file is missing.
    if "sslrootcert" in values and values.get("sslmode", "require") == "require":
        return {**values, "sslmode": "verify-full"}
    if "sslmode" in values:
        return {**values}
    # Without a CA, channel binding shows that the other end knows the verifier of the password.
    return {"channel_binding": "require", **values, "sslmode": "require"}


def refusal(values: Mapping[str, str], reason: str) -> ClusterError:
    """Return the error for a source that could not be authenticated, with addresses that work."""
    plain = {k: v for k, v in values.items() if k not in ("channel_binding", "sslrootcert")}
    if NO_TLS in reason:
        choices = [f"In clear text, to any server: {shown(plain, sslmode='disable')}"]
    else:
        verified = shown(plain, sslmode="verify-full", sslrootcert="/etc/ssl/source-ca.crt")
        choices = [
            f"With its CA on each database host: {verified}",
            f"Encrypted, but to any server: {shown(plain, sslmode='require')}",
        ]
    return ClusterError(
        f"could not authenticate the source: {reason}",
        "Give the source TLS and a SCRAM password, or run `pgha import` with an address above and"
        ' the options of this import. See "Secure the connection" in docs/moving-in.md.',
        choices,
    )


def shown(values: Mapping[str, str], **changes: str) -> str:
    """Return an address as a word for a shell, without its password."""
    pairs = without_password({**values, **changes}).items()
    escaped = (key + "=" + re.sub(r"[\s'\\]", r"\\\g<0>", value) for key, value in pairs)
    return shlex.quote(" ".join(escaped))


def conninfo(values: Mapping[str, str], options: str = FOR_COPIES) -> str:
    """Return a connection string for libpq, with what every connection of an import needs."""
    options = f"{values.get('options', '')} {options}".strip()
    return session.conninfo({**DEFAULTS, **values, "options": options})


def without_password(values: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in values.items() if key != "password"}


def label(values: Mapping[str, str]) -> str:
    """Return which database this is, such as db.example.com:5432/shop."""
    return f"{values.get('host') or values['hostaddr']}:{values.get('port')}/{values['dbname']}"
