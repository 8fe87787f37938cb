"""A cluster's bucket: whether it answers, whether a host uses it, and which cluster may write."""

import shlex
from typing import NamedTuple

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.inventory import is_host_address

CLAIM, ID_FILE = "/usr/local/bin/pgha-claim", "/etc/pgha/cluster-id"


class HttpsResponse(Fact[str | None]):
    """Send the request on stdin; return the response, or why there is none.

    A host without any of the cluster's packages has no other client than OpenSSL's.
    """

    program = "openssl"

    @override
    def command(
        self, server: str, port: int, ca_file: str | None, seconds: int = 15
    ) -> StringCommand:
        words = ["-connect", f"{server}:{port}", *(["-CAfile", ca_file] if ca_file else [])]
        words += ["-verify_ip" if is_host_address(server) else "-verify_hostname", server]
        return StringCommand(
            f"timeout {seconds} openssl s_client -quiet -crlf -verify_quiet -verify_return_error"
            f" {shlex.join(words)} 2>&1; [ $? != 124 ] || echo 'no answer in {seconds} s'; echo"
        )

    @override
    def process(self, output: list[str]) -> str:
        return "\n".join(output)


class ConfiguredBuckets(Fact[dict[str, str] | None]):
    """Return the URL of repository 1 in each of pgBackRest's configurations that a host has.

    It is "" for a directory, and for a repository of another host.
    """

    @override
    def command(self, configs: list[str]) -> StringCommand:
        return StringCommand(
            f'for file in {shlex.join(configs)}; do [ ! -e "$file" ] ||'
            """ echo "$file=$(sed -n 's/^# Repository 1 is //p' "$file")"; done; echo end"""
        )

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        return dict(line.partition("=")[::2] for line in output[:-1])


class ClusterId(Fact[str | None]):
    """Return what tells this cluster from a restored one of the same name, or None."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(f"[ ! -e {ID_FILE} ] || cat {ID_FILE}")

    @override
    def process(self, output: list[str]) -> str:
        return output[0]


class Claim(NamedTuple):
    """The addresses of another cluster ("" if there is none), and the seconds since it renewed."""

    hosts: str = ""
    age: int = 0


class OtherClaim(Fact[Claim | None]):
    """Return another cluster's claim on the stanza, or None if the bucket cannot be read."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            f"cd / && runuser -u postgres -- {CLAIM} other 2>/dev/null && echo 0 || true"
        )

    @override
    def process(self, output: list[str]) -> Claim:
        age, _, hosts = output[0].partition(" ")
        return Claim(hosts, int(age))
