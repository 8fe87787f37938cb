"""The firewalls that hosts have before their first deploy. Each opens SSH to this machine."""

from concurrent.futures import ThreadPoolExecutor

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed.hosts import gateway

INSTALL = "apt-get -qq update; apt-get -qq install --no-install-recommends"
# `flush ruleset` would also remove the rules for Docker's name server, which apt needs.
NFTABLES = f"""destroy table inet company
table inet company {{
    chain incoming {{
        type filter hook input priority 0; policy drop;
        iifname lo accept
        ct state established,related accept
        ip saddr {gateway(bed.NAME)} tcp dport 22 accept
    }}
}}"""
# The other hosts have none.
SETUPS = {
    "node1": f"{INSTALL} ufw; ufw limit 22/tcp; ufw allow 5432/tcp; ufw --force enable",
    "node2": f"{INSTALL} nftables; echo '{NFTABLES}' >/etc/nftables.conf;"
    " systemctl enable --now nftables",
    "node3": f"{INSTALL} firewalld; firewall-cmd --permanent --add-port=2379/tcp;"
    " firewall-cmd --reload",
}


def set_up() -> None:
    def on(host: str) -> None:
        bed.on(
            host, f"set -e; export NEEDRESTART_SUSPEND=1; {SETUPS[host]}", timeout=deadlines.INSTALL
        )

    with ThreadPoolExecutor() as pool:
        [*pool.map(on, SETUPS)]


def can_connect(source: str, target: str, port: int) -> bool:
    address = bed.HOSTS[target].address
    probe = f"timeout 3 bash -c '</dev/tcp/{address}/{port}' 2>/dev/null && echo open"
    return bed.on(source, probe, check=False) == "open"


def open_to_outsider(host: str) -> set[int]:
    """Return those of a host's listening ports, except for SSH, that the outsider reaches."""
    sockets = bed.on(host, "ss -Hltn | awk '{ print $4 }' | grep -v ^127").split()
    ports = {int(socket.rpartition(":")[2]) for socket in sockets} - {22}
    return {port for port in ports if can_connect("outsider", host, port)}
