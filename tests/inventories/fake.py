"""Five hosts without processes: pyinfra's @fake connector returns prepared output for each fact.

They are bare Debian hosts, except for the states that a run waits for: etcd is healthy, Patroni has
a primary and streaming replicas with the dynamic configuration of the settings, and SSH keys and
TLS keys exist. The environment variable PGHA_FAKE selects a situation in which something is wrong.
PGHA_GROUPS has the groups of changed or additional hosts, as JSON.
"""

import json as _json
import os as _os
import re as _re
import time as _time
from dataclasses import replace as _replace

from pyinfra.api import Host as _Host

from pgha.facts.together import Together as _Together
from pgha.model.deploy.record import PASSWORDS as _PASSWORDS
from pgha.model.hosts import GROUPS as _GROUPS
from pgha.model.metrics import PORTS as _PORTS
from pgha.model.postgres.patroni_config import dynamic_configuration
from pgha.model.systems.platforms import Platform as _Platform
from pgha.model.systems.sizing import Hardware as _Hardware
from tests.support.clusters import ADDRESSES as _ADDRESSES
from tests.support.clusters import BUCKET as _BUCKET
from tests.support.clusters import FIVE_HOSTS as _FIVE_HOSTS
from tests.support.clusters import REQUEST as _REQUEST
from tests.support.clusters import SECRETS as _SECRETS
from tests.support.clusters import SECRETS_ID as _SECRETS_ID
from tests.support.clusters import cluster_with as _cluster_with

_groups = _FIVE_HOSTS | _json.loads(_os.environ.get("PGHA_GROUPS", "{}"))
_bucket = None if _groups["pgbackrest"] else _BUCKET
_monitored = _cluster_with(
    groups=_groups, pgbackrest_bucket=_bucket, monitoring_networks=["10.2.0.0/24"]
)
_cluster = _replace(_monitored, hardware=_Hardware(8000, 4, 100000))
_packages = _Platform("debian", "bookworm", 18).packages(frozenset(_GROUPS), True, (), _PORTS)
_live = dynamic_configuration(_cluster) | {"pgha_applied": dynamic_configuration(_cluster)}
_os_release = (
    "ID=debian\nVERSION_ID=12\nVERSION_CODENAME=bookworm\npgha_container=docker\npgha_ssh_port=22"
    f"\npgha_clock={int(_time.time())}"
)
_health = [
    {"endpoint": _cluster.etcd_client_url(member), "health": True}
    for member in _cluster.etcd_members
]
_primary = {"role": "primary", "state": "running", "timeline": 1}
_replica = _primary | {
    "role": "replica", "replication_state": "streaming", "quorum_standby": True,
}  # fmt: skip
_patroni = {"@fake/node1": _replica, "@fake/node2": _primary, "@fake/node3": _replica}
_members = [
    {"name": name, "role": "leader", "state": "running", "lag": 0}
    if status is _primary
    else {"name": name, "role": "quorum_standby", "state": "streaming", "lag": 0}
    for name, status in _patroni.items()
]
_queue = {"is_primary": True, "bytes": 0, "seconds": 0, "failing": None, "command": "pgbackrest"}
_objects = {
    "in_recovery": False,
    "roles": {},
    "databases": {},
    "grants": [],
    "partial": [],
    "filled": [],
    "wal_level": "replica",
    "libraries": "",
    "has_statements": True,
    "available": [],
    "public_storage": [],
    "residents": [],
}
_psql = {
    "slots": 0,
    "logical": [],
    "prepared": 0,
    "in_recovery": False,
    "role": False,
    "exists": False,
    "database": False,
    "scram": None,
    "sha256": None,
    "roles": {},
    "source": None,
    "parameters": None,
    "open_to": [],
    "server": {},
    "overrides": [],
}


def _data(content="absent", version="", free=9000, managed=""):
    return f"data={content}\nversion={version}\nfree={free}\nmanaged={managed}\ndynamic="


def _record(**values):
    """Return the record of a host that differs in some values."""
    known = {"settings": {"postgresql_port": 5432}, "secrets": 1, "version": "0.1.0"}
    return f"record {_json.dumps(known | values)}\nend"


_deployed_passwords = _record(settings={_PASSWORDS: _SECRETS.passwords_fingerprint})


def _progress(free=9000, immovable="", plan="", system=7, mark="", directories=()):
    return [
        f"plan {plan}", f"mark {mark}", "patroni active", f"free {free}", f"immovable {immovable}",
        *(f"dir {path}" for path in directories),
        "dir /data/pgdata", f"Database system identifier: {system}",
        "Database cluster state: in production",
        "Latest checkpoint location: 0/9000028", "Latest checkpoint's TimeLineID: 1", "end",
    ]  # fmt: skip


_memory = ["MemTotal: 8192000", "CommitLimit: 8192000", "HugePages_Total: 0", "overcommit 0"]

# It is noon on 2026-03-01. The full backup is from one o'clock in the morning.
_noon, _backup = 1772366400, {
    "label": "20260301-010000F", "timestamp": {"start": 1772326800, "stop": 1772326860},
    "info": {"size": 100 << 20}, "database": {"id": 1, "repo-key": 1}, "error": False,
    "archive": {"start": f"{1:08X}{0:08X}{2:08X}", "stop": f"{1:08X}{0:08X}{2:08X}"},
    "lsn": {"start": "0/2000028", "stop": "0/2000100"},
}  # fmt: skip


def _info(size):
    backup = _backup | {"type": "full", "info": {"size": size}}
    database = {"id": 1, "repo-key": 1, "version": "18"}
    return _json.dumps(
        [{"db": [database], "backup": [backup], "status": {"code": 0, "message": "ok"}}]
    )


_far = _backup | {"tablespace": [{"name": "far", "destination": "/srv/far"}]}
_stanza = {
    "db": [{"id": 1, "system-id": 7}], "backup": [_backup], "status": {"code": 0, "message": "ok"},
}  # fmt: skip
_restorable = [str(_noon), _json.dumps([_stanza])]
_archive = [f"{1:08X}{0:08X}{number:08X}" for number in range(1, 10)]

_unfinished = {
    "target": "latest", "stamp": "20260301T110000Z", "host": "@fake/node1", "source": "x",
    "backups": ["20260301-010000F"], "timeline": 0, "highest": 0,
}  # fmt: skip
_unfinished_undo = _unfinished | {"target": "undo", "source": "/data/pgdata", "backups": []}

# By name: the affected host, a part of the command whose output changes, and that output; or
# several outputs, each by a part of its command.
_SITUATIONS = {
    "": ("", "", ""),
    "unsupported_os": ("node2", "os-release", "ID=slackware\npgha_sudo=yes"),
    "another_os": (
        "node2",
        "os-release",
        'ID=rocky\nID_LIKE="rhel centos fedora"\nVERSION_ID="8.10"\npgha_sudo=yes',
    ),
    "another_release": (
        "pgbackrest",
        "os-release",
        "ID=debian\nVERSION_ID=13\nVERSION_CODENAME=trixie\npgha_sudo=yes",
    ),
    "old_release": (
        "every host",
        "os-release",
        'ID=ubuntu\nVERSION_ID="22.04"\nVERSION_CODENAME=jammy\npgha_sudo=yes',
    ),
    "old_patroni": ("node2", "dpkg-query", "ii  patroni 3.3.0-1"),
    "no_sudo": ("pgbackrest", "os-release", _os_release),
    "sudo_missing": ("haproxy", "os-release", f"{_os_release}\npgha_sudo=missing"),
    "first_no_sudo": ("node1", "os-release", _os_release),
    "wrong_address": (
        "node2",
        "os-release",
        f"{_os_release}\npgha_sudo=yes\npgha_addresses=127.0.0.1,10.0.0.22,",
    ),
    "wrong_clock": (
        "node2",
        "os-release",
        f"{_os_release}\npgha_sudo=yes\npgha_clock={int(_time.time()) + 3 * 3600}",
    ),
    "no_nesting": ("haproxy", "readlink -m", "mounts\nend"),
    "conflict": ("haproxy", "--print-uris", "removed ntp"),
    "old_library": ("haproxy", "--print-uris", "upgraded libpq5"),
    "newer_lists": (
        "haproxy",
        {"apt-get $options -qq": "added haproxy", "--print-uris": "upgraded libpq5"},
        "",
    ),
    "overloaded": (
        "node1",
        "status=$(curl",
        [
            f"{name} {_json.dumps(each)}"
            for name, each in (_patroni | {"@fake/node3": None}).items()
        ],
    ),
    "iptables": ("node2", "iptables -S", "ferm"),
    "machine": ("node2", "os-release", f"{_os_release}\npgha_sudo=yes\npgha_container=none"),
    "foreign_data": ("node3", "PG_VERSION", _data("cluster", version="15", managed="0")),
    "foreign_files": ("node3", "PG_VERSION", _data("other")),
    "small_disk": ("node1", "PG_VERSION", _data(free=100)),
    "managed": ("node1", "PG_VERSION", _data("cluster", version="18", managed="1")),
    "renamed": (
        "node1",
        "applied.json ; awk",
        'patroni scope: "shop"\npatroni name: "@fake/node1"\nend',
    ),
    "newer_secrets": (
        "haproxy",
        "applied.json ; awk",
        _record(name="@fake/haproxy", secrets=2),
    ),
    "deployed_passwords": ("every host", "applied.json ; awk", _deployed_passwords),
    "newer_version": (
        "haproxy",
        "applied.json ; awk",
        _record(name="@fake/haproxy", version="99.1.0"),
    ),
    "new_host_name": ("node2", "applied.json ; awk", _record(name="db2")),
    "copied_host": ("every host", "applied.json ; awk", _record(name="@fake/node3")),
    "exchanged_host": ("node2", "applied.json ; awk", _record(name="@fake/node3")),
    "new_port": (
        "haproxy",
        "applied.json ; awk",
        _record(name="@fake/haproxy", settings={"postgresql_port": 5433}),
    ),
    "with_a_nas": (
        "every host",
        "applied.json ; awk",
        _record(settings={"pgbackrest_repositories": [{"name": "nas"}]}),
    ),
    "new_addresses": ("every host", "applied.json ; awk", _record(address="10.9.9.9")),
    "locked": (
        "node2",
        _re.compile("(?s)^(?!.*started by max).*flock -n 9"),  # only for other runs
        "deploy.py, started by max",
    ),
    "former_state": ("node1", "get --print-value-only", "7351234567890123456"),
    "missing_primary": (
        "node1",
        "/cluster",
        _json.dumps({"members": [{"name": "node4", "role": "leader", "state": "running"}]}),
    ),
    "foreign_server": ("node2", "ss -Hlntp", "port 5432 postgresql@18-main.service"),
    "foreign_program": ("haproxy", "ss -Hlntp", "port 5000 "),
    "foreign_config": ("haproxy", "ss -Hlntp", "file /etc/haproxy/haproxy.cfg"),
    "foreign_account": ("pgbackrest", "ss -Hlntp", "postgres /home/postgres:/bin/bash"),
    "no_login": ("node3", "ss -Hlntp", "postgres /var/lib/postgresql:/usr/sbin/nologin"),
    "upgraded": ("node1", "PG_VERSION", _data("cluster", version="17", managed="1")),
    "disk_not_mounted": ("node3", "PG_VERSION", _data(managed="1")),
    "restoring": (
        "node3",
        "echo adopting",
        f"restore {_json.dumps(_unfinished)}\nadopting\nleaving\ncas 1\nbackups",
    ),
    "paused": (
        "every host",
        "status=$(curl",
        [f"{name} {_json.dumps(status | {'pause': True})}" for name, status in _patroni.items()],
    ),
    "backups_are_left": ("pgbackrest", "--output=json", _info(100 << 20)),
    "large_backup": ("pgbackrest", "--output=json", _info(16 << 30)),
    "main_unreadable": ("pgbackrest", "backrest --output=json info", [str(_noon), "null"]),
    "main_without_stanza": ("pgbackrest", "backrest --output=json info", [str(_noon), "[]"]),
    "source_unreadable": ("node1", "backrest --output=json info", [str(_noon), "null"]),
    "tablespaces": ("pgbackrest", '--set="$label"', _json.dumps([{"backup": [_far]}])),
    "no_etcdctl": ("node1", "has_leader", ""),
    "no_quorum": ("every host", "has_leader", ""),
    "another_database": ("node3", "mountpoint", _progress(system=8)),
    "no_room": ("node3", "mountpoint", _progress(free=300)),
    "mounted": ("node3", "mountpoint", _progress(immovable="mount")),
    "another_restore": ("node3", "mountpoint", _progress(plan=_json.dumps(_unfinished))),
    "restored": (
        "every host",
        "mountpoint",
        _progress(
            plan=_json.dumps(_unfinished), directories=["/data/pgdata.before-20260301T110000Z"]
        ),
    ),
    "undone_in_place": (
        "every host",
        "mountpoint",
        _progress(plan=_json.dumps(_unfinished_undo), mark="promoted"),
    ),
    "secrets_lost": ("haproxy", "if [ -e /etc/pgha/ca.crt ]", "-----BEGIN CERTIFICATE-----\nend"),
    "over_tls": (
        "node1",
        "/etc/ssh/ssh_config.d/10-pgha.conf /etc/systemd/system/pgbackrest-server.service;",
        "path 81a4 root root 1 /etc/systemd/system/pgbackrest-server.service\nend",
    ),
    "missing_library": (
        "node2",
        "overcommit_memory",
        [*_memory, 'FATAL:  could not access file "none"'],
    ),
    "shared_backup_host": (
        "pgbackrest",
        {
            "if [ -e /etc/pgha/ca.crt ]": "-----BEGIN CERTIFICATE-----\nend",
            "applied.json ; awk": _record(
                name="@fake/pgbackrest", settings={"cluster_name": "shop"}
            ),
        },
        "",
    ),
    "refused_by_haproxy": ("haproxy", "haproxy -c", {"success": False, "stderr": "no"}),
    "replica_down": (
        "every host",
        "status=$(curl",
        [
            f"{name} {'null' if name == '@fake/node3' else _json.dumps(status)}"
            for name, status in _patroni.items()
        ],
    ),
}


def _get_fact(host, fact, _read=_Host.get_fact, **arguments):
    """Read facts one by one, so that each finds its output."""
    if fact is _Together:
        usual = {name: value for name, value in arguments.items() if name.startswith("_")}
        return [host.get_fact(each, **usual | given) for each, given in arguments["requests"]]
    return _read(host, fact, **arguments)


_Host.get_fact = _get_fact


def _outputs(name):
    """Return the output of the commands on a host, each by a part of the command."""
    affected, command, output = _SITUATIONS[_os.environ.get("PGHA_FAKE", "")]
    outputs = command if isinstance(command, dict) else {command: output}
    changed = outputs if affected in (name, "every host") else {}
    usual = {
        "flock -n 9": "taken",
        "os-release": f"{_os_release}\npgha_sudo=yes\npgha_addresses=127.0.0.1,{_ADDRESSES[name]},",
        "PG_VERSION": _data(),
        "footprint.json 2>": "end",
        "cloud-init.disabled": "",
        "db:Status-Status": "bash",
        "if [ -e /etc/pgha/ca.crt ]": "end",
        # What another host reads, for example in a run that leaves this one out.
        _re.compile("(?s)/member .*read_units *\n"): [
            f"path 41c0 etcd etcd 0 {_cluster.etcd.data_dir}/member",
            "end",
        ],
        _re.compile("read_units *\n"): "end",
        **{
            f"read_units {' '.join(units)}\n": "\n".join(
                [f"units {' '.join(units)}", *map(_stopped, units), "end"]
            )
            for units in (
                ["firewalld.service"],
                ["etcd.service"],
                ["patroni.service"],
                ["firewalld.service", "pgha-firewall.service"],
                ["pgha-firewall.service"],
                ["pgha-watchdog.service"],
                ["chrony.service"],
                ["pgha-expire-passphrases.timer"],
                ["pgha-early-failover.service"],
                ["pgha-unfreeze.service"],
                ["pgha-verify-pages.timer"],
                ["pgha-findings.service"],
                ["pgha-disks.service"],
                ["pgha-seals.timer"],
                ["haproxy.service"],
                ["pgbouncer.service"],
                ["pgbackrest-backup@full.timer", "pgbackrest-backup@diff.timer"],
                [f"pgha-check@{job}.timer" for job in ("archive", "verify", "restore-test")],
                ["prometheus-node-exporter.service"],
                ["prometheus-postgres-exporter.service"],
            )
        },
        "LC_ALL=C timeout": "end",
        "login $address": [f"{address} accepted" for address in _ADDRESSES.values()],
        "-p Job": "ActiveState=inactive",
        "dpkg-query": "",
        "apt-cache policy": [f"{package}: 99" for package in _packages],
        "/etc/ssh/ssh_host_": f"id_ed25519.pub ssh-ed25519 K{name}\n"
        f"/etc/ssh/ssh_host_ed25519_key.pub ssh-ed25519 H{name}\nend",
        "member list": "null",
        **_identities(name),
        "report file": ["from file", "from 5432", "from 6432", "from 8008", "from 8405", "end"],
        "query get": ["root root", "patroni-0badf00d patroni"],
        "; nproc; dir=": ["8192000", "4", "102400000"],
        "overcommit_memory": [*_memory, "shared_memory_size 700", "started"],
        "IDENTIFY_SYSTEM": "yes",
        "for attempt in": ["try", "answer|10.0.0.12|5432|f", "written|0/0", "end"],
        "user list 2>&1": "open",
        "user list 2>/dev/null": ["root", "patroni-0badf00d", "end"],
        "endpoint health": _json.dumps(_health),
        "status=$(curl": [f"{member} {_json.dumps(status)}" for member, status in _patroni.items()],
        '"$url/cluster"': [
            f"{_cluster.rest_url(member)} {_json.dumps({'members': _members})}"
            for member in _cluster.postgres_members
        ],
        "/cluster": _json.dumps({"members": _members}),
        "patroni.dynamic.json": [
            _json.dumps(line)
            for line in (_live, {}, 1.0, 1.0, 1.0, 3.0, {"loaded": 2, "waiting": []})
        ],
        "/config": _json.dumps(_live),
        "pg_ls_archive_statusdir": _json.dumps(_queue),
        "json_agg(name) FROM pg_settings": "[]",
        "pg_file_settings": "[]",
        "pg_shdepend": _json.dumps(_objects),
        "json_build_object": _json.dumps(_psql),
        "mountpoint": _progress(),
        "backrest --output=json info": _restorable,
        '--set="$label"': _json.dumps([{"backup": [_backup | {"tablespace": None}]}]),
        "repo-ls --recurse": [*_archive, "end"],
        "--output=json": "[]",
    }
    usual = {part: text for part, text in usual.items() if part not in changed}
    first = {
        "echo adopting": "restore \nadopting\nleaving\ncas\nbackups",
        "applied.json ; awk": "end",
        "/etc/pgha/secrets-id 2>": _deployed_secrets(name),
        "readlink -m": "path /data/x\n" * {"haproxy": 0, "pgbackrest": 3}.get(name, 2) + "end",
        "ss -Hlntp": "end",
        "read_paths": "end",
        "has_leader": "etcd_server_has_leader 1",
        "pg_stat_subscription_stats": "",
        "passphrases/main-2.d --repo=1": [str(_noon), "null"],
        "servers.crt": "end",
        "echo plain": "plain",
        "then echo members": "none",
    }
    return {part: changed.get(part, text) for part, text in first.items()} | changed | usual


def _deployed_secrets(name):
    """Without PGHA_DEPLOYED, the hosts have the ID of the tests' secrets, and no CA yet."""
    deployed = _json.loads(_os.environ.get("PGHA_DEPLOYED", "{}"))
    own = deployed.get(name, deployed)
    return [f"id {own.get('id', _SECRETS_ID)}", *own.get("ca", "").splitlines(), "end"]


def _identities(name):
    """Return the certificate files of a host: each directory, its new key, and all together."""
    owners = {each.directory: each.owner for each in _cluster.identities(_cluster.host(name))}
    new_keys = {f"{directory}/next": owner for directory, owner in owners.items()}
    files = {
        directory: f"directory {directory}\naccess 600 {owner}\n{_REQUEST.strip()}"
        for directory, owner in (owners | new_keys).items()
    }
    without_monitoring = [directory for directory in owners if "prometheus" not in directory]
    remaining = [directory for directory in without_monitoring if "pgbouncer" not in directory]
    return {
        f"for dir in {' '.join(group)};": "\n".join([*map(files.get, group), "end"])
        for group in [
            *([directory] for directory in files),
            list(owners),
            without_monitoring,
            remaining,
        ]
    }


def _stopped(unit):
    return (
        "property LoadState=loaded\nproperty ActiveState=inactive\nproperty UnitFileState=disabled"
        "\nproperty MainPID=0\nproperty "
    )


def _group(group):
    return [
        (f"@fake/{name}", {"address": _ADDRESSES[name], "fake_responses": _outputs(name)})
        for name, groups in _groups.items()
        if group in groups
    ]


etcd = _group("etcd")
postgres = _group("postgres")
haproxy = _group("haproxy")
pgbackrest = _group("pgbackrest")
