"""SSH keys of the user postgres and of the host, read over pyinfra's trusted connection."""

import shlex
from typing import NotRequired, TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER


class Keys(TypedDict):
    """Public keys, and the lines of the trust files; `public_key` is "" if there is none yet."""

    public_key: str
    rsa_key: NotRequired[str]  # of another tool; ssh offers it first
    host_keys: list[str]
    authorized_keys: list[str]
    known_hosts: list[str]


class SshKeys(Fact[Keys | None]):
    """Return postgres's public key and trust files, and the host's public keys."""

    @override
    def command(self, home: str) -> StringCommand:
        # The host's keys are public, so that postgres can read them, too.
        script = (
            'cd "$0" 2>/dev/null || cd /;'
            " for file in id_ed25519.pub id_ecdsa.pub id_rsa.pub authorized_keys known_hosts"
            " /etc/ssh/ssh_host_ed25519_key.pub /etc/ssh/ssh_host_ecdsa_key.pub"
            # The RSA key, too: ssh would otherwise add it to known_hosts later (UpdateHostKeys).
            " /etc/ssh/ssh_host_rsa_key.pub; do"
            ' if [ -f "$file" ]; then sed -e "s|^|$file |" -e "\\$a\\\\" "$file"; fi; done;'
            " echo end"
        )
        path = shlex.quote(f"{home}/.ssh/")
        return StringCommand(f"{AS_OWNER}as_owner sh -c {shlex.quote(script)} {path}")

    @override
    def process(self, output: list[str]) -> Keys:
        keys = Keys(public_key="", host_keys=[], authorized_keys=[], known_hosts=[])
        for line in output:
            file, _, text = line.partition(" ")
            if file in ("authorized_keys", "known_hosts"):
                keys[file].append(text)  # type: ignore[literal-required]  # it is one of the two
            elif file.startswith("/etc/ssh/"):
                keys["host_keys"].append(" ".join(text.split()[:2]))
            elif file == "id_rsa.pub":
                keys["rsa_key"] = " ".join(text.split()[:2])
            elif file.startswith("id_") and not keys["public_key"]:
                keys["public_key"] = " ".join(text.split()[:2])
        return keys


class Login(TypedDict):
    """An attempt to log in over SSH: what it printed, or the error if it failed."""

    succeeded: bool
    output: str


class SshLogins(Fact[dict[str, Login] | None]):
    """Log in to each address as pgBackRest does: as postgres, without a prompt."""

    @override
    def command(self, addresses: list[str]) -> StringCommand:
        ssh = "ssh -o LogLevel=error -o Compression=no -o PasswordAuthentication=no"
        return StringCommand(
            "cd / && set -f; exec 3>&1;"
            f" login() {{ timeout 15 runuser -u postgres -- {ssh} postgres@$1 true </dev/null; }};"
            f" for address in {shlex.join(addresses)}; do ("
            # Standard output goes into `text`, errors go into `error`.
            " error=$({ text=$(login $address) && echo $address accepted $text >&3; } 2>&1)"
            " || echo $address refused $error ) & done; wait"
        )

    @override
    def process(self, output: list[str]) -> dict[str, Login]:
        fields = [line.split(maxsplit=2) for line in output]
        return {
            address: Login(succeeded=result == "accepted", output=" ".join(text))
            for address, result, *text in fields
        }


class SshdMessages(Fact[list[str] | None]):
    """Return why sshd has refused postgres in the last minute, as it has logged it."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            "journalctl -q --no-pager -o cat --since -1min -t sshd -t sshd-session 2>/dev/null"
            " | grep postgres | grep -iE 'denied|not allowed|refused|failed|expired|bad owner'"
            " | sort -u | tail -n 3; echo end"
        )

    @override
    def process(self, output: list[str]) -> list[str]:
        return output[:-1]
