"""The hosts that the last deploy has configured, and the replication slots of members."""

import re
import shlex

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.postgresql import Query
from pgha.model.deploy.membership import ListedHost
from pgha.model.postgres.access import OTHER_SITE
from pgha.model.tls import DIRECTORY

# The hosts of an unfinished removal. The other files no longer name them by its end.
LEAVING = f"{DIRECTORY}/leaving"
FILES = f"/etc/patroni/config.yml /etc/patroni/patroni.yml /etc/haproxy/haproxy.cfg {LEAVING}"
# Patroni's file has two rules for each HAProxy host: one with its address, one with its name.
PROXY_ADDRESS = r"hostssl postgres pgbouncer ([0-9.]+)/32"
PROXY_NAME = r"OU=pgbouncer@([^\\]+)"
SERVER = r"^ +server ([^ ]+) ([0-9.]+):[0-9]+ check"
NOTE = r"^leaving ([^ ]+) ([0-9.]+)"


class ConfiguredHosts(Fact[list[ListedHost]]):
    """Return the other hosts that the files of this host name.

    A database host has the HAProxy hosts, and an HAProxy host has the database hosts. Hosts of an
    unfinished removal have the group "leaving".
    """

    default = list

    @override
    def command(self) -> StringCommand:
        patterns = shlex.quote("|".join([PROXY_ADDRESS, PROXY_NAME, SERVER, NOTE]))
        return StringCommand(f"grep -hsv '{OTHER_SITE}' {FILES} | grep -oE {patterns}; echo end")

    @override
    def process(self, output: list[str]) -> list[ListedHost]:
        text = "\n".join(output)
        names = re.findall(r"OU=pgbouncer@(.+)", text)
        pairs = {
            "haproxy": zip(names, re.findall(PROXY_ADDRESS, text), strict=False),
            "postgres": re.findall(SERVER, text, re.MULTILINE),
            "leaving": re.findall(NOTE, text, re.MULTILINE),
        }
        members = (ListedHost(group, *pair) for group, hosts in pairs.items() for pair in hosts)
        return [*dict.fromkeys(members)]


class PhysicalSlots(Query[list[str] | None]):
    """Return the names of the physical replication slots."""

    query = """
SELECT coalesce(json_agg(slot_name), '[]') FROM pg_replication_slots WHERE slot_type = 'physical'
"""
