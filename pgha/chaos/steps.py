"""The steps that faults consist of: each does one thing to some hosts."""

import json
import shlex
import time
from collections.abc import Callable, Sequence

from pgha.agents.early_failover.votes import REPLACEMENTS
from pgha.chaos.target import PowerAction, Target, wait_until
from pgha.model.cluster import ETCDCTL

Step = Callable[[Target, Sequence[str]], None]
"""Takes the cluster and the names of the hosts to act on."""

TABLE = "inet pgha_fault"
MEMBER_PORTS = (5432, 8008)


def do_nothing(target: Target, hosts: Sequence[str]) -> None:
    """Leave the hosts as they are."""


def shell(command: str) -> Step:
    """Run a command as root on each host; `{others}` becomes the addresses of all other hosts."""

    def step(target: Target, hosts: Sequence[str]) -> None:
        for host in hosts:
            others = [address for name, address in target.addresses.items() if name != host]
            target.control.shell(host, command.replace("{others}", ", ".join(others)))

    return step


def power(action: PowerAction) -> Step:
    """Switch, pause or stop each host from outside."""

    def step(target: Target, hosts: Sequence[str]) -> None:
        for host in hosts:
            target.control.power(host, action)

    return step


def main_process(unit: str) -> str:
    """Return a shell expression for the main process of a systemd unit."""
    return f"$(systemctl show --value --property MainPID {unit})"


POSTMASTER = "$(pgrep -o -u postgres -x postgres)"
PATRONI = main_process("patroni")


def send_signal(signal: str, *processes: str) -> Step:
    return shell(f"kill -s {signal} {' '.join(processes)}")


def freeze(unit: str) -> tuple[Step, Step]:
    """Return the steps that freeze and continue all processes of a unit."""
    return shell(f"systemctl kill -s STOP {unit}"), shell(f"systemctl kill -s CONT {unit} || true")


def stop(unit: str) -> tuple[Step, Step]:
    """Return the steps that stop and start a unit."""
    return shell(f"systemctl stop {unit}"), shell(f"systemctl start --no-block {unit}")


KEEP_FROZEN = "systemctl stop pgha-unfreeze 2>/dev/null;"
"""Before a command that freezes a service: nothing restarts it, as if it could not be killed."""


def nft(rules: str) -> str:
    """Return a command that loads nftables rules.

    Hosts of version 0.2 may lack the program, but have firewalld's Python library.
    """
    script = (
        "import json, sys, nftables;"
        " status, _, error = nftables.Nftables().cmd(sys.stdin.read());"
        " sys.exit(error if status else 0)"
    )
    load = f"if command -v nft >/dev/null; then nft -f -; else python3 -c {json.dumps(script)}; fi"
    return f"{load} <<'END'\n{rules}\nEND"


def isolate(
    directions: Sequence[str] = ("input", "output"),
    ports: Sequence[int] = (),
    peers: str = "{others}",
) -> Step:
    """Drop the traffic between each host and the other hosts of the cluster.

    + directions: "input", "output" or both, as seen from the host
    + ports: TCP ports on either side; all traffic if empty
    + peers: the addresses of only some hosts, separated by commas
    """
    rules = [f"add table {TABLE}"]
    for direction in directions:
        peer = "saddr" if direction == "input" else "daddr"
        hook = f"{{ type filter hook {direction} priority -300; }}"
        rules.append(f"add chain {TABLE} {direction} {hook}")
        numbers = ", ".join(map(str, ports))
        matches = [f"tcp {side} {{ {numbers} }} " for side in ("dport", "sport")] if ports else [""]
        rules += [
            f"add rule {TABLE} {direction} ip {peer} {{ {peers} }} {match}drop" for match in matches
        ]
    return shell(nft("\n".join(rules)))


RECONNECT = shell(nft(f"add table {TABLE}\ndelete table {TABLE}"))
"""Removes the rules of all calls of `isolate`."""

ISOLATE_FROM_ETCD = shell(
    nft(f"""table {TABLE} {{
        chain etcd {{ type filter hook output priority -300; tcp dport 2379 drop; }}
    }}""")
)
"""Drops the requests of a host to all etcd members, its own included; that one keeps working."""

REFUSE_CLIENTS = shell(
    nft(f"""table {TABLE} {{
        chain clients {{ type filter hook input priority -300; tcp dport 5432 drop; }}
    }}""")
)


def isolate_from_one_replica(target: Target, hosts: Sequence[str]) -> None:
    """Drop the traffic between the primary and one replica; etcd's members still talk."""
    replica = next(name for name in target.names("postgres") if name not in hosts)
    isolate(ports=MEMBER_PORTS, peers=target.addresses[replica])(target, hosts)


def isolate_from_replicas(target: Target, hosts: Sequence[str]) -> None:
    """Drop the traffic between the primary and all replicas; it keeps etcd and its clients."""
    replicas = [target.addresses[name] for name in target.names("postgres") if name not in hosts]
    isolate(ports=MEMBER_PORTS, peers=", ".join(replicas))(target, hosts)


def isolate_from_primary(target: Target, hosts: Sequence[str]) -> None:
    """Drop the replication of replicas; their Patroni still reaches that of the primary."""
    members = ", ".join(target.addresses[name] for name in target.names("postgres"))
    rule = f"ip saddr {{ {members} }} tcp sport 5432 drop"
    chain = f"chain wal {{ type filter hook input priority -300; {rule}; }}"
    shell(nft(f"table {TABLE} {{\n{chain}\n}}"))(target, hosts)


def lose_replica(target: Target, hosts: Sequence[str]) -> None:
    """Let replicas neither stream nor serve reads. They still reach the primary's host and etcd."""
    proxies = ", ".join(target.addresses[name] for name in target.names("haproxy"))
    in_order(isolate_from_primary, isolate(ports=MEMBER_PORTS, peers=proxies))(target, hosts)


def sql(statement: str) -> Step:
    return shell(f"cd / && runuser -u postgres -- psql -XAtqc {shlex.quote(statement)}")


def patronictl(arguments: str) -> Step:
    """Run patronictl on each host, with `{cluster}`, `{primary}` and `{host}` for their names."""

    def step(target: Target, hosts: Sequence[str]) -> None:
        for host in hosts:
            names = {"cluster": target.cluster.general.name, "primary": target.primary()}
            words = arguments.format(host=host, **names)
            target.control.shell(host, f"cd / && runuser -u postgres -- patronictl {words}")

    return step


SCHEDULE_SWITCHOVER = patronictl(
    "switchover {cluster} --leader {primary} --candidate {host} --force"
    " --scheduled $(date -Iseconds -d tomorrow)"
)


def cancel_switchover(target: Target, _: Sequence[str]) -> None:
    patronictl("flush {cluster} switchover --force")(target, [target.primary()])


def delay_replay(target: Target, hosts: Sequence[str]) -> None:
    """Freeze the replay on replicas, and write WAL that will take them seconds to replay.

    Patroni would end a pause by pg_wal_replay_pause().
    """
    shell("pkill -STOP -f '^postgres: .*startup'")(target, hosts)
    ballast = "CREATE TABLE pgha_ballast AS SELECT generate_series(1, 2000000)"
    if primary := target.primary():
        sql(f"BEGIN; {ballast}; DROP TABLE pgha_ballast; COMMIT")(target, [primary])


THAW = shell("pkill -CONT -u postgres; systemctl start --no-block pgha-unfreeze; true")
"""Continues Patroni and all processes of PostgreSQL."""


def on(number: int, step: Step) -> Step:
    """Take a step on only one of a fault's hosts, counted from 0."""
    return lambda target, hosts: step(target, [hosts[number]])


def last(seconds: float) -> Step:
    """Let what has been injected last for some time, while the clients go on writing."""
    return lambda _target, _hosts: time.sleep(seconds)


def in_order(*steps: Step) -> Step:
    def step(target: Target, hosts: Sequence[str]) -> None:
        for each in steps:
            each(target, hosts)

    return step


def wait_for_early_failover(target: Target, hosts: Sequence[str]) -> None:
    """Wait until the other members watch the primary: they ignore a lock that is too young."""
    status = "systemctl show --value --property StatusText pgha-early-failover"
    others = [name for name in target.names("postgres") if name not in hosts]
    wait_until(
        "early failover to be on",
        lambda: all(target.output(name, status).startswith("on:") for name in others),
    )


def set_early_failover(is_on: bool) -> Step:
    """Do on all members what a deploy with cluster_early_failover does, but in a second."""
    unit, word = "pgha-early-failover.service", "early" if is_on else "late"
    change = shell(
        f'sed -i -E "/^ExecStart/s/ (early|late)\\b/ {word}/" /etc/systemd/system/{unit}'
        f" && systemctl daemon-reload && systemctl restart {unit}"
    )
    return lambda target, _: change(target, target.names("postgres"))


def forget_replacements(target: Target, _: Sequence[str]) -> None:
    """Lift the limit on how often a primary that hangs is replaced."""
    key = target.cluster.key_prefix + REPLACEMENTS
    target.control.shell(target.names("etcd")[0], f"{ETCDCTL} del {key}")


def switch_over(target: Target, hosts: Sequence[str]) -> None:
    """Make each host the primary in turn, with the script that users run."""
    for host in hosts:
        target.control.pyinfra("day2/switchover.py", "-y", "--data", f"candidate={host}")


def one_by_one(inject: Step, recover: Step = do_nothing) -> Step:
    """Inject a fault into one host after the other, and wait for a healthy cluster in between."""

    def step(target: Target, hosts: Sequence[str]) -> None:
        for host in hosts:
            inject(target, [host])
            recover(target, [host])
            wait_until(f"a healthy cluster after {host}", target.is_healthy)

    return step


def place_etcd_leader(on_host: bool) -> Step:
    """Make the first host the leader of etcd, or any other member if `on_host` is false."""

    def step(target: Target, hosts: Sequence[str]) -> None:
        (leader,) = target.etcd_leaders()
        if (leader == hosts[0]) == on_host:
            return
        others = (name for name in target.names("etcd") if name != hosts[0])
        new_leader = hosts[0] if on_host else next(others)
        members = json.loads(target.control.shell(leader, f"{ETCDCTL} member list -w json"))
        member_id = next(m["ID"] for m in members["members"] if m["name"] == new_leader)
        # Only the current leader accepts move-leader.
        url = target.cluster.etcd_client_url(target.cluster.host(leader))
        command = f"{ETCDCTL} --endpoints {url} move-leader {member_id:x}"
        target.control.shell(leader, command)

    return step
