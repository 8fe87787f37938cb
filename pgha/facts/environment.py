"""What a host's administrators have set up, as far as the cluster depends on it."""

import shlex
from collections.abc import Sequence
from typing import TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact

SCRIPT = """
readlink -m {paths} | sed 's/^/path /'
for target in {targets}; do ip -4 -o route get "$target"; done \
  | sed -n 's/^\\([0-9.]*\\) .* src \\([0-9.]*\\).*/source \\1 \\2/p'
if unshare --mount --propagation unchanged true 2>/dev/null && ! unshare --mount true 2>/dev/null
then echo mounts; fi
"""
# As sshd does it: a login shell reads its startup files even if it only runs one command.
LOGIN = """
sshd -T -C user=postgres,host={peer},addr={peer},laddr={address},lport={port} | sed 's/^/sshd /'
echo "groups $(id -Gn postgres 2>/dev/null || echo postgres)"
getent shadow postgres | cut -d : -f 3,5,8 | sed 's/^/ageing /'
user="nobody"; ! id postgres >/dev/null 2>&1 || user=postgres
shell=$(getent passwd postgres | cut -d : -f 7)
login() {{
  cd / && runuser -u $user -- env -i HOME={home} PATH="$PATH" PS4='+ $BASH_SOURCE ' \
    SSH_CLIENT='{peer} 1 {port}' "${{shell:-/bin/bash}}" "$@" </dev/null
}}
if text=$(login -c : | head -n 1) && [ -n "$text" ]; then
  echo "banner $(login -xc : 2>&1 | TEXT=$text awk '/^[+]+ / {{ file = $2 }}
    $0 == ENVIRON["TEXT"] {{ print file; exit }}')"
fi
"""


class Environment(TypedDict):
    """The setup of a host.

    + paths: where the directories are, with all symbolic links followed
    + sources: by target, the address that connections to it come from
    + can_mount: whether systemd can give a service its own view of the file system
    + sshd: for logins of postgres, the options that `sshd -T` prints
    + groups: of postgres
    + ageing: of postgres in /etc/shadow: day of the last change, longest age, day of expiry
    + banner: the file that prints text when postgres logs in, or "" if none does
    """

    paths: list[str]
    sources: dict[str, str]
    can_mount: bool
    sshd: dict[str, list[str]]
    groups: list[str]
    ageing: str
    banner: str


class HostEnvironment(Fact[Environment | None]):
    """Return how a host is set up.

    + address, port: where sshd listens
    + targets: the addresses of the hosts that this one connects to
    + peer: the address of a host that logs in as postgres, or "" if none does
    """

    @override
    def command(
        self,
        paths: Sequence[str],
        address: str,
        port: int,
        targets: Sequence[str],
        peer: str,
        home: str,
    ) -> StringCommand:
        script = SCRIPT + (LOGIN if peer else "") + "echo end"
        values = {
            "paths": shlex.join(paths),
            "address": address,
            "targets": shlex.join(targets),
            "port": port,
            "peer": peer,
            "home": shlex.quote(home),
        }
        return StringCommand(f"exec 2>/dev/null\n{script.format(**values).strip()}")

    @override
    def process(self, output: list[str]) -> Environment:
        environment = Environment(
            paths=[],
            sources={},
            can_mount=True,
            sshd={},
            groups=[],
            ageing="",
            banner="",
        )
        for line in output:
            kind, *words = line.split()
            if kind == "path":
                environment["paths"].append(words[0])
            elif kind == "source":
                target, address, *_ = words
                environment["sources"][target] = address
            elif kind == "mounts":
                environment["can_mount"] = False
            elif kind == "sshd":
                # OpenSSH 10 prints AllowUsers, older releases print allowusers.
                environment["sshd"].setdefault(words[0].lower(), []).extend(words[1:])
            elif kind == "groups":
                environment["groups"] = words
            elif kind == "ageing":
                environment["ageing"] = words[0]
            elif kind == "banner":
                environment["banner"] = " ".join(words) or "a file that the shell reads"
        return environment
