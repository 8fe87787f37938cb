"""The firewalls that a host has."""

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact

# Services that load rules for iptables.
SERVICES = ("iptables", "netfilter-persistent", "shorewall", "ferm")


class UfwRules(Fact[dict[str, str] | None]):
    """Return the rules of ufw with their comments, also while it is inactive."""

    @override
    def command(self) -> StringCommand:
        return StringCommand("ufw show added")

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        rules = (line[4:].partition(" comment ") for line in output if line.startswith("ufw "))
        return {rule: comment.strip("'") for rule, _, comment in rules}


class OtherFirewall(Fact[str]):
    """Return the name of an active firewall in which a deploy cannot open ports, or ""."""

    default = str

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            f"for name in {' '.join(SERVICES)};"
            " do systemctl -q is-active $name && echo $name; done;"
            " iptables -S INPUT 2>/dev/null | awk '/ -j (ufw-|INPUT_ZONES)/ { known = 1 }"
            " /^-[PA] INPUT (-j )?(DROP|REJECT)/ { drops = 1 }"
            ' END { if (drops && !known) print "iptables" }\''
        )

    @override
    def process(self, output: list[str]) -> str:
        return output[0]


class CloudInit(Fact[str]):
    """Return what firewalld has done to cloud-init on Debian or Ubuntu.

    That is "removed" if a deploy has replaced it, "conflicts" if both start at boot, or "".
    """

    default = str

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            "case $(dpkg-query -W -f '${db:Status-Status}' cloud-init 2>/dev/null) in"
            " config-files) [ ! -e /etc/firewalld/policies/pgha.xml ] || echo removed;;"
            " installed) [ -e /etc/cloud/cloud-init.disabled ]"
            " || ! systemctl -q is-enabled firewalld 2>/dev/null"
            " || ! systemctl show -p Before firewalld | grep -q network-pre"
            " || echo conflicts;; esac"
        )

    @override
    def process(self, output: list[str]) -> str:
        return output[0]
