"""What a host has applied: its record or, before there is one, its configuration files."""

from typing import Any

from pyinfra.api import QuoteString, StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.deploy.record import FILE, Record, parse

# The lines of patroni.yml that the record needs, with the section that they are in. No secrets.
PATRONI_LINES = (
    "/^[a-z]/ { section = $1 }"
    ' /^(scope|namespace|name):/ { print "patroni", $1, $2 }'
    ' /^  (connect_address|data_dir):/ { print "patroni", section $1, $2 }'
)
ETCD_LINES = "s/^ETCD_(NAME|DATA_DIR|LISTEN_PEER_URLS|ADVERTISE_CLIENT_URLS)=/etcd & /p"


class HostRecord(Fact[Record | None]):
    """Return what this host has applied; an empty record if that is nothing."""

    @override
    def command(self, patroni_config: str, etcd_environment: str) -> StringCommand:
        return StringCommand(
            "{ sed 's/^/record /'", FILE, "; awk", QuoteString(PATRONI_LINES),
            QuoteString(patroni_config), "; sed -En", QuoteString(ETCD_LINES),
            QuoteString(etcd_environment), "; } 2>/dev/null; echo end",
        )  # fmt: skip

    @override
    def process(self, output: list[str]) -> Record:
        values: dict[str, str] = {}
        for line in output:
            kind, _, rest = line.partition(" ")
            if kind == "record" and (record := parse(rest)):
                return record
            name, _, value = rest.partition(" ")
            values[name.strip(":=")] = value.strip('"')
        return _from_files(values)


def _from_files(values: dict[str, str]) -> Record:
    if "ETCD_LISTEN_PEER_URLS" not in values:  # PGDG's package comes with such a file
        values = {name: value for name, value in values.items() if not name.startswith("ETCD_")}
    rest_address, rest_port = _address_and_port(values.get("restapi:connect_address", ""))
    _, postgresql_port = _address_and_port(values.get("postgresql:connect_address", ""))
    etcd_address, peer_port = _address_and_port(values.get("ETCD_LISTEN_PEER_URLS", ""))
    _, client_port = _address_and_port(values.get("ETCD_ADVERTISE_CLIENT_URLS", ""))
    settings: dict[str, Any] = {
        "cluster_name": values.get("scope"),
        "patroni_namespace": values.get("namespace"),
        "patroni_rest_port": rest_port,
        "postgresql_port": postgresql_port,
        "postgresql_data_dir": values.get("postgresql:data_dir"),
        "etcd_data_dir": values.get("ETCD_DATA_DIR"),
        "etcd_peer_port": peer_port,
        "etcd_client_port": client_port,
    }
    return Record(
        name=values.get("name") or values.get("ETCD_NAME", ""),
        address=rest_address or etcd_address,
        settings={name: value for name, value in settings.items() if value},
    )


def _address_and_port(text: str) -> tuple[str, int | None]:
    """Split an address or URL such as https://192.0.2.11:2380."""
    address, _, port = text.rpartition("/")[2].partition(":")
    return address, int(port) if port.isdigit() else None
