"""What a deploy gives to this program, and what it reports."""

from typing import Any, NamedTuple

PROGRAM, SETTINGS = "/usr/local/bin/pgha-findings", "/etc/pgha/findings.json"
STATE = "/var/lib/pgha-pages"
METRICS = "/run/pgha-findings/metrics"
SIZES = "/run/pgha-findings/sizes.json"
VERIFICATION = "pgha-verify-pages"
LEVELS = ("failed", "warning", "ok")


class Settings(NamedTuple):
    """The contents of SETTINGS.

    + declared: the cluster's roles and databases, for the queries
    + server, database: scripts for psql, by check; the latter run in each database of a primary
    + failover: the paths and values that the readiness test expects
    """

    data_dir: str
    socket_dir: str
    port: int
    schedule: str
    mib_per_second: int
    declared: dict[str, Any]
    server: dict[str, str]
    database: dict[str, str]
    has_metrics: bool = False
    failover: dict[str, Any] = {}


class Finding(NamedTuple):
    """One problem. A query returns the fields from `kind` to `statement`, and maybe `addresses`.

    + kind, subject: labels for the alerts, so they never contain the text of a query
    + level: "failed" if applications get errors or wait now; "ok" if it is often intended
    + advice: what to do; `statement` does it, in `database`
    + addresses: of the sessions that use up a limit, separated by spaces
    """

    check: str
    kind: str
    level: str
    subject: str
    problem: str
    advice: str = ""
    statement: str = ""
    database: str = ""
    addresses: str = ""


class Report(NamedTuple):
    """What a member has found; `checks` are those that it could run."""

    checks: list[str]
    findings: list[Finding]
    is_primary: bool = False


READINESS = "/run/pgha-findings/readiness.json"
READINESS_METRICS = "/run/pgha-findings/readiness-metrics"
TAKE_OVER, FOLLOW, RETURN, ARCHIVE = STAGES = ("take over", "follow", "return", "archive")
DEPLOY = "Run `pgha deploy`."


class Unmet(NamedTuple):
    """A need of the next failover that a member lacks. docs/readiness.md lists them.

    + stage: what it could not do; RETURN is to follow after it was the primary
    + peer: the other member, if the need concerns only that one
    """

    need: str
    stage: str
    problem: str
    repair: str = DEPLOY
    peer: str = ""
