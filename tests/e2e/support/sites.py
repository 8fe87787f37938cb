"""Two sites on the hosts of one testbed, with 50 ms between them."""

import json
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import psycopg
import yaml

from pgha.chaos import clients, invariants, steps
from pgha.chaos.clients import LoadResult
from pgha.chaos.load import LoadPlan
from pgha.chaos.observations import Probe
from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import printed
from tests.e2e.support.folder import Folder
from tests.testbed.hosts import STATE, gateway

MILLISECONDS = 50
OWN = {"-c lyon": "-c ../lyon"}
SLOT = "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed' AND NOT temporary"
DELAY = """[Service]
ExecStart=/usr/bin/python3 /opt/delay.py {} {}
[Install]
WantedBy=multi-user.target
"""


class Site(Folder):
    """A cluster whose database hosts also run HAProxy."""

    def __init__(self, path: Path, nodes: Sequence[str], repository: str) -> None:
        super().__init__(path)
        self.name, self.nodes, self.repository = path.name, [*nodes], repository
        self.hosts = [*nodes, repository]

    def write(self, settings: str = "") -> None:
        rules = [{"role": "all"}, {"networks": [gateway(bed.NAME)]}]
        self.create(f"cluster_name = '{self.name}'\npostgresql_access_rules = {rules}\n{settings}")
        self.describe(self.nodes, haproxy="_nodes[:2]", pgbackrest=self.repository)

    def set(self, line: str) -> None:
        with (self.path / "group_data" / "all.py").open("a") as settings:
            settings.write(f"{line}\n")

    @property
    def addresses(self) -> list[str]:
        return [bed.HOSTS[name].address for name in self.hosts]

    def members(self) -> dict[str, tuple[str, str]]:
        """Return the role and the state of each member."""
        for node in self.nodes:
            url = f"https://{bed.HOSTS[node].address}:8008/cluster"
            if answer := bed.on(node, f"{bed.CURL} --fail {url}", check=False):
                return {m["name"]: (m["role"], m["state"]) for m in json.loads(answer)["members"]}
        return {}

    def config(self) -> str:
        """Return the dynamic configuration as JSON, or "" if the first member does not answer."""
        url = f"https://{self.addresses[0]}:8008/config"
        return bed.on(self.nodes[0], f"{bed.CURL} --fail {url}", check=False)

    def is_set_to_write(self) -> bool:
        config = self.config()
        return bool(config) and "standby_cluster" not in json.loads(config)

    def leader(self) -> str:
        return next((name for name, (role, _) in self.members().items() if "leader" in role), "")

    def is_in_role(self, role: str) -> bool:
        members = self.members().values()
        states = [state for own, state in members if own != "leader"]
        is_complete = len(members) == len(self.nodes) and {*states} <= {"streaming"}
        if not is_complete or role not in [own for own, _ in members]:
            return False
        roles = self.running_roles()
        return len(roles) == len(self.nodes) and (role != "leader" or "primary" in roles)

    def running_roles(self) -> list[str]:
        """Query PostgreSQL. After a power failure, etcd and /primary still show the old states."""
        request = f"{bed.CURL} --fail https://%s:8008/health"
        answers = (bed.on(n, request % bed.HOSTS[n].address, check=False) for n in self.nodes)
        return [json.loads(answer)["role"] for answer in answers if answer]

    def wait_writing(self) -> None:
        bed.wait_until(f"{self.name} to write", lambda: self.is_in_role("leader"), deadlines.REJOIN)

    def wait_following(self, seconds: float) -> None:
        follows = partial(self.is_in_role, "standby_leader")
        bed.wait_until(f"{self.name} to follow", follows, seconds)

    def power(self, action: str) -> None:
        bed.docker(action, *map(bed.container, self.hosts))

    def logged(self, text: str, since: float) -> bool:
        command = f"journalctl -q -u patroni --since @{since:.0f} | grep -F '{text}'"
        return any(bed.on(node, command, check=False) for node in self.nodes)

    def login(self) -> dict[str, str]:
        trusted = self.path / "sites.crt"
        trusted.write_text(bed.on(self.nodes[0], "cat /etc/pgha/sites.crt") + "\n")
        password = yaml.safe_load((self.path / "secrets.yml").read_text())["roles"]["app"]
        tls = {"sslmode": "verify-full", "sslrootcert": str(trusted)}
        return {"user": "app", "dbname": "app", "password": password, **tls}


def delay(site: Site, other: Site) -> None:
    """Delay all packets from one site to the other, also after a reboot."""
    for host in site.hosts:
        bed.on(host, "cat >/opt/delay.py", stdin=(bed.ROOT / "tests/testbed/delay.py").read_text())
        unit = DELAY.format(MILLISECONDS, " ".join(other.addresses))
        bed.on(host, "cat >/etc/systemd/system/delay.service", stdin=unit)
        bed.on(host, "systemctl enable --now delay")
        route = f"ip route get {other.addresses[-1]} | grep delay"
        bed.wait_until("the delay", partial(bed.on, host, route, check=False), 30)


@contextmanager
def cut(site: Site, other: Site, ports: Sequence[int] = ()) -> Iterator[None]:
    """Drop the packets between the sites, with rules on the hosts of the first one."""
    steps.isolate(ports=ports, peers=", ".join(other.addresses))(bed.TARGET, site.hosts)
    try:
        yield
    finally:
        steps.RECONNECT(bed.TARGET, site.hosts)


@contextmanager
def held_wal(writing: Site, member: str) -> Iterator[None]:
    """Keep a member's PostgreSQL from receiving WAL. Its HAProxy still forwards writes."""
    addresses = ", ".join(writing.addresses)
    rules = f"""table inet pgha_wal {{ chain output {{ type filter hook output priority -300;
        meta skuid postgres ip daddr {{ {addresses} }} tcp dport 5432 reject with tcp reset;
    }}; }}"""
    bed.on(member, steps.nft(rules))
    try:
        yield
    finally:
        bed.on(member, steps.nft("delete table inet pgha_wal"))


@contextmanager
def load(sites: Sequence[Site], through: Site) -> Iterator[LoadResult]:
    """Write through one site's HAProxy, and probe each member: no two may accept writes."""
    nodes = {name: bed.HOSTS[name].address for site in sites for name in site.nodes}
    plan = LoadPlan(through.login(), (through.addresses[0], bed.RW), nodes=nodes, pause=0.05)
    with clients.load(plan, through.path / f"observations-{time.time():.0f}.jsonl") as result:
        yield result
    probes = [item for item in result.observations if isinstance(item, Probe)]
    assert invariants.split_brain(result.writes, probes, nodes) == []
    print(f"{len(result.writes)} writes, none for {invariants.outage(result.writes):.1f} s")


def accepts_writes(login: dict[str, str], node: str) -> bool:
    options = {**login, "host": bed.HOSTS[node].address, "connect_timeout": "2"}
    try:
        with psycopg.connect(" ".join(f"{key}={value}" for key, value in options.items())) as db:
            return db.execute("SELECT NOT pg_is_in_recovery()").fetchone() == (True,)
    except psycopg.OperationalError:
        return False


# --- the two sites of the tests -----------------------------------------------------------------

FOLDER = STATE / bed.NAME / "sites"
PARIS = Site(FOLDER / "paris", ["node1", "node2", "node3"], "pgbackrest")
LYON = Site(FOLDER / "lyon", ["node4", "node5", "node6"], "haproxy")
BOTH = (PARIS, LYON)
SETTINGS = """
postgresql_parameters |= {"wal_level": "logical"}
postgresql_roles = {"app": {}, "feed": {"replication": True}}
postgresql_databases = {"app": {"owner": "app", "slots": {"feed": {"plugin": "test_decoding"}}}}
"""


def commands(text: str) -> str:
    """Return commands of the page, which confirm what a deploy asks."""
    return printed("sites", text).replace(" deploy", " deploy -y")


def follow_page(text: str) -> str:
    """Run commands of the page beside both folders."""
    return PARIS.run(f"cd ..\n{commands(text)}")


def roles(seconds: float = deadlines.REJOIN) -> tuple[Site, Site]:
    """Wait for two healthy sites; return the one that writes, and the one that follows."""
    writing = bed.wait_until(
        "a site that writes", lambda: [site for site in BOTH if site.is_in_role("leader")]
    )[0]
    following = LYON if writing is PARIS else PARIS
    following.wait_following(seconds)
    return writing, following


def deploy_both() -> None:
    """Deploy the first site alone, and then the second one as docs/sites.md says."""
    for site in BOTH:
        site.write(SETTINGS)
    PARIS.run("pgha deploy")
    PARIS.sql("CREATE TABLE visits AS SELECT now() AS at; ALTER TABLE visits OWNER TO app")
    delay(PARIS, LYON)
    assert "has no other site" in PARIS.refused("pgha site switch")
    follow_page("cluster_standby =")
    assert "Deploy ../paris first" in LYON.refused("pgha deploy")
    follow_page("pgha -c paris deploy")


def ready_roles() -> tuple[Site, Site]:
    """Also wait for the copies of the logical slot, which need a subscriber."""
    writing, following = roles()

    def is_copied() -> bool:
        read = "SELECT count(*) FROM pg_logical_slot_get_changes('feed', NULL, NULL)"
        bed.sql(writing.leader(), f"\\c app\nSELECT pg_log_standby_snapshot(); {read}")
        replicas = [node for node in writing.nodes if node != writing.leader()]
        nodes = (following.leader(), *replicas)
        return all(bed.sql(node, f"{SLOT} AND synced") == "1" for node in nodes)

    bed.wait_until("copies of the slot", is_copied)
    lag = "grep -x 'pgha_site_lag_seconds 0' /var/lib/pgha-site/metrics.prom"
    bed.wait_until("no lag", lambda: bed.on(following.leader(), lag, check=False))
    return writing, following


@contextmanager
def without_loss(through: Site) -> Iterator[None]:
    began = time.time()
    with load(BOTH, through) as result:
        yield
    assert invariants.lost_writes(result.writes, result.stored) == []
    assert not [site.name for site in BOTH if site.logged("replica has been created", began)]
