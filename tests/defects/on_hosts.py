"""The shell commands that begin and end a defect on a test host."""

import shlex
from typing import NamedTuple

from pgha.chaos import steps
from pgha.chaos.steps import Step
from pgha.chaos.target import Target
from pgha.model.cluster import ETCDCTL
from tests.defects import values
from tests.defects.inputs import EMPTY, MALFORMED, MISSING, SLOW, UNWRITABLE, Defect

UNIT, PATRONI_FILE = "pgha-early-failover", "/etc/patroni/config.yml"
SERVICE = steps.main_process(UNIT)
GARBAGE = """printf '\\377{"ttl": [' >"""
# Changes a field of the YAML or JSON on stdin. A network is valid for Patroni where an address is.
EDIT = """import json, sys, yaml
document, manner, (*path, name) = yaml.safe_load(sys.stdin), sys.argv[1], sys.argv[2].split(".")
parent = document[path[0]] if path else document
value = parent.pop(name, None)
if manner != "missing":
    malformed = [*value, "10.9.0.0/24"] if isinstance(value, list) else f"{value}s"
    parent[name] = type(value or "")() if manner == "empty" else malformed
print(json.dumps(document))"""
# Sets a field to a value in JSON.
SET = """import json, sys, yaml
document, (*path, name) = yaml.safe_load(sys.stdin), sys.argv[1].split(".")
(document.setdefault(path[0], {}) if path else document)[name] = json.loads(sys.argv[2])
print(json.dumps(document))"""


class Steps(NamedTuple):
    begin: Step
    end: Step


def _shell(begin: str, end: str) -> Steps:
    """A defect of a file that a version does not have changes nothing."""
    return Steps(steps.shell(f"{begin}; true"), steps.shell(f"{end}; true"))


def _delay(process: str, calls: str, seconds: float, options: str = "") -> Steps:
    """Slow down system calls of a process. That ends by itself, or with the process."""
    inject = f"-e trace={calls} -e inject={calls}:delay_enter={seconds * 1e6:.0f} {options}"
    return _shell(
        "command -v strace >/dev/null || apt-get install -y -q strace >/dev/null;"
        f" systemd-run -q --collect -u test-slow timeout 300 strace -fqq -o /dev/null {inject}"
        f" -p {process}",
        "systemctl stop test-slow",
    )


def _of_path(path: str, manner: str) -> Steps:
    if manner == SLOW:
        return _delay(SERVICE, "openat", 5, f"-P {path}")
    if manner == UNWRITABLE:
        owner = f"$(stat -c %U:%G {path})"
        begin = f"echo {owner} >/root/owner && chown root {path}"
        return _shell(begin, f"chown $(cat /root/owner) {path}")
    # This keeps the owner and the mode.
    write = {MISSING: "rm -rf", EMPTY: ": >", MALFORMED: GARBAGE}[manner]
    return _replacing(path, f"{write} $file")


def _replacing(path: str, change: str) -> Steps:
    """Change a copy, since a process may have mapped the file."""
    return _shell(
        f"file=$(realpath -m {path}); echo $file >/root/path;"
        f" mv $file $file.saved && cp -a $file.saved $file; {change}",
        "file=$(cat /root/path); ! test -e $file.saved || { rm -rf $file; mv $file.saved $file; }",
    )


def _of_program(name: str, manner: str) -> Steps:
    paths = {"ss": "/usr/bin/ss", "libnftables.so.1": f"/usr/lib/*/{name}"}
    path = name if name[0] == "/" else paths.get(name, f"/usr/lib/postgresql/*/bin/{name}")
    if manner != SLOW:
        return _of_path(path, manner)
    return _replacing(path, """printf '#!/bin/sh\\nsleep 40\\nexec %s "$@"' $file.saved >$file""")


def _of_key(target: Target, name: str, manner: str) -> Steps:
    """Change a key. Patroni and the service write theirs again, apart from the configuration."""
    key = target.cluster.key_prefix + (f"{name}$(hostname)" if name.endswith("/") else name)
    garbage = shlex.quote('{"lock": [], "position": 7, "name": [1]}')
    change = {MISSING: f"del {key}", EMPTY: f"put {key} ''"}.get(manner, f"put {key} {garbage}")
    if name == "config":
        return _of_config(target, f"{ETCDCTL} {change}")
    is_patronis = name in ("leader", "sync", "members/")
    change += " --ignore-lease" if is_patronis and manner != MISSING else ""
    return _shell(f"{ETCDCTL} {change}", _undo(f"del {key}") if name == "failover" else ":")


def _of_config(target: Target, change: str) -> Steps:
    key = f"{target.cluster.key_prefix}config"
    valid = target.control.shell(target.primary(), f"{ETCDCTL} get --print-value-only {key}")
    return _shell(f"valid={shlex.quote(valid)}; {change}", _undo(f"put {key} {shlex.quote(valid)}"))


def _undo(request: str) -> str:
    """Return a command that repeats a request to etcd: this host may just have started."""
    return f"for _ in $(seq 60); do {ETCDCTL} {request} && break; sleep 1; done"


def _of_socket(target: Target, name: str, manner: str) -> Steps:
    if name == "replicas":
        replicas = [each for each in target.names("postgres") if each != target.primary()]
        return Steps(
            lambda _, hosts: steps.lose_replica(target, [h for h in hosts if h in replicas]),
            steps.RECONNECT,
        )
    if manner == SLOW:
        return _delay(SERVICE, "connect,sendto", 1)
    paths = {"systemd": "/run/systemd/notify", "PostgreSQL": "/run/postgresql/.s.PGSQL.5432"}
    if name in ("Patroni", "etcd"):  # for the service alone
        addresses = " ".join(target.addresses[each] for each in target.names("postgres"))
        deny = f"systemctl set-property --runtime {UNIT} IPAddressDeny="
        return _shell(f"{deny}'{addresses}'", deny)
    path = paths.get(name, name)
    return _shell(f"mv {path} {path}.saved", f"mv -n {path}.saved {path}")


def _of_value(target: Target, kind: str, name: str, value: str) -> Steps:
    """Set a valid value of the dynamic configuration, or a tag."""
    primary = target.primary()
    replica = [each for each in target.names("postgres") if each != primary][-1]
    value = shlex.quote(value.replace(values.PRIMARY, primary).replace(values.REPLICA, replica))
    edit = f"python3 -c {shlex.quote(SET)}"
    if kind == "value":
        key = f"{target.cluster.key_prefix}config"
        return _of_config(target, f'{ETCDCTL} put {key} "$(echo "$valid" | {edit} {name} {value})"')
    change = _replacing(PATRONI_FILE, f"{edit} tags.{name} {value} <$file.saved >$file")
    reload = steps.shell("systemctl reload patroni || true")
    return Steps(*(steps.in_order(each, reload) for each in change))


def is_possible(defect: Defect) -> bool:
    """Return whether a host can have a defect, and keep running. tests/defects/alone.py has all."""
    kind, name, manner = defect
    if kind == "key":
        return manner not in (SLOW, UNWRITABLE)
    return kind not in ("data", "kernel") and (name, manner) != ("replicas", SLOW)


def steps_of(target: Target, defect: Defect) -> Steps:
    kind, name, manner = defect
    if kind in ("value", "tag"):
        return _of_value(target, kind, name, manner)
    edit = f"python3 -c {shlex.quote(EDIT)} {manner} {name}"
    if kind in ("file", "directory"):
        return _of_path(name, manner)
    if kind == "program":
        return _of_program(name, manner)
    if kind == "key":
        return _of_key(target, name, manner)
    if kind == "dynamic":
        key = f"{target.cluster.key_prefix}config"
        return _of_config(target, f'{ETCDCTL} put {key} "$(echo "$valid" | {edit})"')
    if kind == "field":
        return _replacing(PATRONI_FILE, f"{edit} <$file.saved >$file")
    if kind == "socket":
        return _of_socket(target, name, manner)
    if name == "of the self-test":
        return _delay(SERVICE, "fdatasync", 25)
    if name == "of the WAL receiver":
        return _delay("$(pgrep -f '^postgres: .*walreceiver')", "fdatasync", 0.5)
    stop = "kill -s STOP" if manner == SLOW else "stop"
    return _shell(
        f"systemctl {stop} {name}", f"systemctl kill -s CONT {name}; systemctl start {name}"
    )
