"""Members, health, alarms and users of an etcd cluster; None if no quorum answers."""

import json
from typing import Any, TypeVar

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.cluster import ETCDCTL
from pgha.model.safety import EtcdMember
from pgha.model.tls import CA_FILE, ETCD_PEER_NAME, PATRONI_CURL, ServiceIdentity

T = TypeVar("T")
DROP_IN = "/etc/systemd/system/etcd.service.d/pgha.conf"


class _Etcdctl(Fact[T]):
    """The output of an etcdctl command, run with the client URLs of all members.

    The shell command always succeeds, since pyinfra drops a host from the run if a fact fails.
    """

    program = ETCDCTL
    subcommand: str
    output_format = "-w json "

    @override
    def command(self, endpoints: str) -> StringCommand:
        return StringCommand(
            f"{ETCDCTL} --dial-timeout=2s --command-timeout=5s {self.output_format}--endpoints",
            QuoteString(endpoints),
            self.subcommand,
        )


class EtcdMembers(_Etcdctl[list[EtcdMember] | None]):
    """Return the members of a cluster that has a quorum, or None without one."""

    subcommand = "member list 2>/dev/null || echo null"

    @override
    def process(self, output: list[str]) -> list[EtcdMember] | None:
        answer: dict[str, Any] | None = json.loads(output[-1])
        if answer is None:
            return None
        return [
            EtcdMember(
                id=f"{member['ID']:x}",  # as etcdctl expects it
                name=member.get("name", ""),
                peer_url=(member.get("peerURLs") or [""])[0],
                is_learner=bool(member.get("isLearner")),
            )
            for member in answer["members"]
        ]


class EtcdValue(Fact[str]):
    """Return the value of a key, or "" if there is none or no quorum answers."""

    program = ETCDCTL
    default = str

    @override
    def command(self, endpoints: str, key: str) -> StringCommand:
        return StringCommand(
            f"{ETCDCTL} --dial-timeout=2s --command-timeout=5s --endpoints", QuoteString(endpoints),
            "get --print-value-only", QuoteString(key), "2>/dev/null || true",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> str:
        return "".join(output)


class EtcdHealth(_Etcdctl[dict[str, bool] | None]):
    """Return by endpoint whether it can commit a proposal, or None if etcdctl is not installed."""

    subcommand = "endpoint health 2>/dev/null || true"

    @override
    def process(self, output: list[str]) -> dict[str, bool]:
        return {item["endpoint"]: item["health"] for item in json.loads(output[-1])}


class EtcdVotes(EtcdHealth):
    """Return by endpoint whether it takes part in commits, or None if etcdctl is not installed.

    A full etcd reports all its members as unhealthy, although they still have a quorum.
    """

    @override
    def process(self, output: list[str]) -> dict[str, bool]:
        answers = json.loads(output[-1])
        return {item["endpoint"]: item["health"] or _is_full(item) for item in answers}


def _is_full(answer: dict[str, Any]) -> bool:
    """Return whether a member is unhealthy only because of the alarm NOSPACE of any member."""
    prefix, _, alarms = answer.get("error", "").partition("Active Alarm(s): ")
    return not prefix and {*alarms.split()} == {"NOSPACE"}


class AcceptedPeers(Fact[str | None]):
    """Return which certificates this host's member accepts of peers: "members", or "all".

    "none" is a host that pgha has not configured as a member.
    """

    @override
    def command(self, drop_in: str, environment: str) -> StringCommand:
        return StringCommand(
            "if ! test -e", QuoteString(drop_in), "; then echo none; elif grep -qsF",
            ETCD_PEER_NAME, QuoteString(environment), "; then echo members; else echo all; fi",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> str:
        return output[-1]


class EtcdHasLeader(Fact[bool]):
    """Return whether this host's member belongs to a quorum. It does not wait for the others."""

    default = bool

    @override
    def command(self, url: str) -> StringCommand:
        identity = ServiceIdentity("etcd", "")
        return StringCommand(
            f"{PATRONI_CURL} --cert {identity.certificate} --key {identity.key} {url}/metrics"
            " 2>/dev/null | grep '^etcd_server_has_leader 1' || true"
        )

    @override
    def process(self, output: list[str]) -> bool:
        return bool(output)


class EtcdStatus(_Etcdctl[list[dict[str, Any]]]):
    """Return endpoint, leader, version and database size of each endpoint that answers."""

    default = list
    subcommand = "endpoint status 2>/dev/null || true"

    @override
    def process(self, output: list[str]) -> list[dict[str, Any]]:
        return [
            {
                "endpoint": item["Endpoint"],
                "is_leader": item["Status"].get("leader") == item["Status"]["header"]["member_id"],
                "version": item["Status"]["version"],
                "db_bytes": item["Status"]["dbSize"],
            }
            for item in json.loads(output[-1])
        ]


class EtcdAlarms(_Etcdctl[list[str] | None]):
    """Return the active alarms, such as "NOSPACE", or None if no quorum answers."""

    subcommand = "alarm list 2>/dev/null && echo end || echo null"
    output_format = ""

    @override
    def process(self, output: list[str]) -> list[str] | None:
        if output[-1] != "end":
            return None
        return [line.rpartition("alarm:")[2].strip() for line in output[:-1] if "alarm:" in line]


class EtcdAuthEnabled(Fact[bool | None]):
    """Return whether etcd requires a password, or None if no quorum answers.

    + member: the name of this host, for its client certificate

    This tries a request without a password, since `auth status` needs etcd 3.5. Without a quorum,
    etcdctl would wait for an answer for ever, whatever its own timeouts are.
    """

    program = "etcdctl"

    @override
    def command(self, endpoints: str, member: str) -> StringCommand:
        identity = ServiceIdentity("etcd", member)
        return StringCommand(
            # Without a login, etcdctl 3.4 waits forever for an etcd that does not run.
            f"NO_PROXY='*' timeout 10 etcdctl --cacert={CA_FILE} --cert={identity.certificate}"
            f" --key={identity.key} --dial-timeout=2s --command-timeout=5s --endpoints",
            QuoteString(endpoints),
            "user list 2>&1 >/dev/null && echo open || true",
        )

    @override
    def process(self, output: list[str]) -> bool | None:
        if any(line.endswith("etcdserver: user name is empty") for line in output):
            return True
        return False if output[-1:] == ["open"] else None


class EtcdUserNames(_Etcdctl[list[str] | None]):
    """Return the names of the users, or None if no quorum answers or the password is rejected."""

    subcommand = "user list 2>/dev/null && echo end || echo null"
    output_format = ""

    @override
    def process(self, output: list[str]) -> list[str] | None:
        return output[:-1] if output[-1] == "end" else None


class EtcdUsers(_Etcdctl[dict[str, list[str]] | None]):
    """Return the roles of each user, or None if no quorum answers or the password is rejected."""

    @override
    def command(self, endpoints: str) -> StringCommand:
        return StringCommand(
            f"query() {{ {ETCDCTL} --dial-timeout=2s --command-timeout=5s --endpoints",
            QuoteString(endpoints),
            # If any query fails, print null: a user without an answer is not a user without roles.
            'user "$@" 2>/dev/null; }; names=$(query list) || names=null; for name in $names;'
            ' do user=$(query get "$name") || name=null;'
            ' echo "$name" $(echo "$user" | sed -n "s/^Roles: *//p"); done',
        )

    @override
    def process(self, output: list[str]) -> dict[str, list[str]] | None:
        users = {name: roles for name, *roles in (line.split() for line in output if line.strip())}
        return None if "null" in users else users
