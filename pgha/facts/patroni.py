"""What Patroni's REST API reports; None means that it did not answer."""

import json
import shlex
from typing import Any, TypedDict, TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import DOWN, Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.facts.files import in_past
from pgha.model.hosts import DELAYED, REPORTS
from pgha.model.postgres import session
from pgha.model.safety import PatroniMember, lowers
from pgha.model.systems.extensions import only_adds_statements
from pgha.model.tls import PATRONI_CURL

T = TypeVar("T")


class _RestApi(Fact[T]):
    """A fact from Patroni's REST API; `url` and `urls` are the base URLs of members."""

    program = "curl"


def _answers(output: list[str]) -> dict[str, Any]:
    """Parse lines of a member's name or URL and its answer."""
    return {key: json.loads(text) for key, text in (line.split(" ", 1) for line in output)}


class PatroniCluster(_RestApi[list[PatroniMember] | None]):
    """Return the members as one of them sees the cluster."""

    @override
    def command(self, url: str) -> StringCommand:
        return StringCommand(
            PATRONI_CURL, QuoteString(f"{url}/cluster"), "2>/dev/null || echo null"
        )

    @override
    def process(self, output: list[str]) -> list[PatroniMember] | None:
        answer = json.loads("\n".join(output))
        return answer and _members(answer)


class View(TypedDict):
    """The cluster as one member sees it. Patroni does not fail over while `paused` is true."""

    members: list[PatroniMember]
    paused: bool


class PatroniViews(_RestApi[dict[str, View | None] | None]):
    """Return how each member sees the cluster, by its URL; None for one that does not answer."""

    @override
    def command(self, urls: list[str]) -> StringCommand:
        quoted = " ".join(shlex.quote(url) for url in urls)
        curl = f"{PATRONI_CURL} --connect-timeout 2"
        return StringCommand(
            f"for url in {quoted}; do"
            f' ( answer=$({curl} "$url/cluster" 2>/dev/null) || answer=null;'
            ' printf "%s %s\\n" "$url" "$answer" ) & done; wait'
        )

    @override
    def process(self, output: list[str]) -> dict[str, View | None]:
        return {
            url: answer and View(members=_members(answer), paused=bool(answer.get("pause")))
            for url, answer in _answers(output).items()
        }


def _members(answer: dict[str, Any]) -> list[PatroniMember]:
    return [
        PatroniMember(
            name=member["name"],
            role=member["role"],
            state=member["state"],
            timeline=_number(member.get("timeline")),
            lag=_number(member.get("lag")),
            pending_restart=bool(member.get("pending_restart")) and not _awaits_statements(member),
            address=member.get("host", ""),
            purpose=_purpose(member),
        )
        for member in answer["members"]
    ]


def _purpose(member: dict[str, Any]) -> str:
    """Return the purpose that pgha/model/postgres/member_config.py has expressed in tags."""
    tags = member.get("tags", {})
    return DELAYED if tags.get("nostream") else REPORTS if tags.get("nofailover") else ""


def _reasons(member: dict[str, Any]) -> dict[str, dict[str, str]]:
    """Return the changes that need a restart. pg_stat_statements can wait for the next one."""
    return {
        name: values
        for name, values in (member.get("pending_restart_reason") or {}).items()
        if not only_adds_statements(name, values["old_value"], values["new_value"])
    }


def _awaits_statements(member: dict[str, Any]) -> bool:
    return bool(member.get("pending_restart_reason")) and not _reasons(member)


def _number(value: Any) -> int | None:
    return value if isinstance(value, int) else None


class PatroniStatus(_RestApi[list[PatroniMember] | None]):
    """Return each member's current status from its own REST API; /cluster may be a loop old.

    + urls: by member name

    A member that does not answer has the state "unreachable".
    """

    @override
    def command(self, urls: dict[str, str]) -> StringCommand:
        # All stages of a pipeline run at once. Each prints the earlier answers before its own.
        stages = (
            f"{{ status=$({PATRONI_CURL} --connect-timeout {0.5 if name in DOWN else 5}"
            f" {url}/patroni 2>/dev/null || echo null); cat;"
            # Not echo, which expands backslashes in JSON (dash).
            f""" printf '%s %s\\n' {name} "$status"; }}"""
            for name, url in urls.items()
        )
        return StringCommand(" | ".join(["true", *stages]))

    @override
    def process(self, output: list[str]) -> list[PatroniMember]:
        answers = {name: answer or {} for name, answer in _answers(output).items()}
        # The leader of a site that follows has no location, but receives WAL first.
        keys = {"primary": "location", "master": "location", "standby_leader": "received_location"}
        written = max(
            (_lsn(each, keys.get(each.get("role", ""), "")) for each in answers.values()), default=0
        )
        return [_status(name, answer, written) for name, answer in answers.items()]


def _status(name: str, answer: dict[str, Any], written: int) -> PatroniMember:
    """Return a member's status; `written` is the primary's position in WAL, 0 if unknown."""
    is_leader = answer.get("role") in ("primary", "master", "standby_leader")
    role = next(
        (role for role in ("quorum_standby", "sync_standby") if answer.get(role)), "replica"
    )
    reasons = _reasons(answer)
    lowered = {
        parameter
        for parameter, values in reasons.items()
        if lowers(parameter, values["old_value"], values["new_value"])
    }
    state = answer.get("state", "unreachable")
    is_delayed = _purpose(answer) == DELAYED
    received = _lsn(answer, "replayed_location" if is_delayed else "received_location")
    end = max(_lsn(answer, key) for key in ("location", "received_location", "replayed_location"))
    return PatroniMember(
        name=name,
        role="leader" if is_leader else role,
        state=state if is_leader else answer.get("replication_state", state),
        timeline=_number(answer.get("timeline")),
        lag=max(0, written - received) if written and received else None,
        pending_restart=bool(answer.get("pending_restart")) and not _awaits_statements(answer),
        awaits_statements=_awaits_statements(answer),
        lowers=bool(lowered),
        only_lowers=bool(lowered) and lowered == set(reasons),
        replayed=_lsn(answer, "replayed_location") or None,
        written=end if is_leader and end else None,
        reasons=tuple(reasons),
        is_paused=bool(answer.get("pause")),
        purpose=_purpose(answer),
        is_preferred=answer.get("tags", {}).get("failover_priority", 1) > 1,
    )


def _lsn(answer: dict[str, Any], key: str) -> int:
    return int((answer.get("xlog") or {}).get(key) or 0)


class RunningVersions(_RestApi[dict[str, str]]):
    """Return the versions of PostgreSQL and Patroni that run on a member."""

    default = dict

    @override
    def command(self, url: str) -> StringCommand:
        return StringCommand(PATRONI_CURL, QuoteString(f"{url}/patroni"), "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        answer = json.loads("\n".join(output))
        postgresql = "{}.{}".format(*divmod(answer.get("server_version", 0), 10000))
        return {"postgresql": postgresql, "patroni": answer["patroni"]["version"]}


class PrimaryTimeline(_RestApi[dict[str, int]]):
    """Return the timeline of this member by its system identifier, if it is the primary.

    A replica that was promoted by hand lacks the leader lock, so Patroni does not report it.
    """

    default = dict

    @override
    def command(self, url: str) -> StringCommand:
        return StringCommand(PATRONI_CURL, QuoteString(f"{url}/primary"), "2>/dev/null || true")

    @override
    def process(self, output: list[str]) -> dict[str, int]:
        answer = json.loads("\n".join(output))
        return {answer.get("database_system_identifier", ""): answer.get("timeline", 0)}


class PatroniConfig(_RestApi[dict[str, Any] | None]):
    """Return the dynamic configuration, which Patroni keeps in etcd."""

    @override
    def command(self, url: str) -> StringCommand:
        # /config returns a member's cached copy. A request for /cluster refreshes it from etcd.
        return StringCommand(
            PATRONI_CURL, QuoteString(f"{url}/cluster"), ">/dev/null 2>&1;",
            PATRONI_CURL, QuoteString(f"{url}/config"), "2>/dev/null || echo null",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> dict[str, Any] | None:
        answer: dict[str, Any] | None = json.loads("\n".join(output))
        return answer


# A new session shows the postmaster's state: when it last loaded its configuration files, and which
# parameters need a restart. A promotion removes recovery_target parameters from the files, which is
# no reason for a restart.
APPLIED_QUERY = (
    "SELECT json_build_object('loaded', extract(epoch FROM pg_conf_load_time()), 'waiting',"
    " (SELECT coalesce(json_agg(name), '[]') FROM pg_settings"
    " WHERE pending_restart AND NOT starts_with(name, 'recovery_target')))"
)


class Applied(TypedDict):
    """How far a member has applied its configuration.

    `configuration`: the dynamic configuration that Patroni has applied
    `reloaded`: Patroni has also loaded its own file
    `loaded`: the postmaster has read the files that Patroni has written
    `waiting`: the parameters that PostgreSQL cannot change without a restart
    `flagged`: Patroni reports a pending restart
    """

    configuration: dict[str, Any]
    reloaded: bool
    loaded: bool
    waiting: list[str]
    flagged: bool


class AppliedConfiguration(_RestApi[Applied | None]):
    """Return how far this member has applied its configuration.

    None means that Patroni or PostgreSQL did not answer.
    """

    @override
    def command(
        self, url: str, patroni_config: str, data_dir: str, psql: str, port: int
    ) -> StringCommand:
        # Patroni writes patroni.dynamic.json when it has applied a configuration. GET /config
        # returns a copy that may be a loop old.
        return StringCommand(
            f"{AS_OWNER}cd / &&"
            ' read_json() { value=$("$@" 2>/dev/null) || value=null; printf "%s\\n" "$value"; };'
            " read_json as_owner cat", QuoteString(f"{data_dir}/patroni.dynamic.json"),
            f"; read_json {PATRONI_CURL}", QuoteString(f"{url}/patroni"),
            "; for file in", QuoteString(patroni_config), QuoteString(f"{data_dir}/pg_hba.conf"),
            QuoteString(f"{data_dir}/postgresql.conf"),
            '; do read_json as_owner stat -c %.Y "$file"; done; date +%s.%N',
            "; read_json", session.psql(psql, port), "-c", QuoteString(APPLIED_QUERY),
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Applied | None:
        answers = [json.loads(line or "null") for line in output]  # a power loss can empty a file
        if None in answers:
            return None
        configuration, status, *times, now, postgresql = answers
        patroni_file, hba_file, postgresql_file = (in_past(time, now) for time in times)
        return Applied(
            configuration=configuration,
            reloaded=hba_file >= patroni_file,  # each reload writes pg_hba.conf
            loaded=postgresql["loaded"] >= postgresql_file,
            waiting=postgresql["waiting"],
            flagged=bool(status.get("pending_restart")),
        )
