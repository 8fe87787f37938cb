"""The real service for failovers with each defect, beside stand-ins for all that surrounds it.

    python -m tests.defects.alone

Each defect gets a process of its own. There, the member is first a replica that has to report, then
the candidate, and then a healthy primary. This prints what has gone wrong by defect, as JSON.
"""

import json
import os
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from base64 import b64decode, b64encode
from contextlib import redirect_stdout
from io import StringIO
from multiprocessing import get_context
from pathlib import Path
from threading import Lock, Thread
from unittest.mock import patch

from pgha.agents.common import etcd
from pgha.agents.early_failover import nftables, pre_promote, service, settings
from tests.defects.inputs import (
    DEFECTS,
    EMPTY,
    HOOK,
    INPUTS,
    LAUNCHER,
    LIBRARY,
    MALFORMED,
    MISSING,
    OUTAGE,
    SLOW,
    TIMELINES,
    UNWRITABLE,
    Defect,
)

SLOW_SECONDS, WAIT_SECONDS, AT_ONCE = 0.6, 30, 12
ADDRESSES = {f"node{number}": f"10.0.0.1{number}" for number in (1, 2, 3)}
CONFIG = {
    "ttl": 20, "synchronous_mode": "quorum", "pause": False, "standby_cluster": None,
    "synchronous_mode_strict": True, "pgha_applied": {"synchronous_mode_strict": True},
}  # fmt: skip
PROGRAMS = {
    HOOK: "echo ready",
    "pg_waldump": "echo 'WAL statistics between 0/0 and 0/96:'",
    "pg_controldata": "echo 'Database cluster state:  in production'",
    "ss": "",
    OUTAGE: "",
    TIMELINES: "",
    "psql": """case $* in
        *connected*) echo connected; echo 0/$$ ;; *greatest*) echo 150 ;; *' -c '*) ;;
        *) while read -r line; do case $line in EXECUTE*) echo -1; esac; done ;;
    esac""",
}
PATHS = (
    "settings.FILE", "service.PRE_PROMOTE", "fence.FILE", "status.METRICS", "status.VOTED",
    "pre_promote.SOCKET", "pre_promote.ACCEPTED", "service.ARCHIVE_OUTAGE", "voting.TIMELINES",
)  # fmt: skip
QUICK = {
    "service.POLL_SECONDS": 0.2, "service.TEST_SECONDS": 0.5, "status.RETRY_SECONDS": 0.2,
    "pulse.SECONDS": 0.1, "selftest.REST_SECONDS": 0.25, "selftest.SLOW_SECONDS": 0.2,
    "selftest.QUERY_SECONDS": 0.4, "pre_promote.SERVICE_SECONDS": 0.5, "cancels.POLL_SECONDS": 0.3,
    "service.BACKLOG_SECONDS": 0.5,
}  # fmt: skip


class Etcd:
    """The transactions of etcd's JSON gateway."""

    def __init__(self):
        self.keys, self.revision, self.lock, self.before = {}, 0, Lock(), lambda *_: None

    def put(self, name, value):
        self.revision += 1
        created = self.keys.pop(name, (0, 0, self.revision))[2]
        if value is not None:
            text = value if isinstance(value, str) else json.dumps(value)
            self.keys[name] = (text, self.revision, created)

    def get(self, name):
        try:
            return dict(json.loads(self.keys[name][0]))
        except (KeyError, ValueError, TypeError):
            return {}

    def post(self, path, request, *_):
        steps = [(kind, each) for step in request.get("success", []) for kind, each in step.items()]
        self.before([self.name(each) for kind, each in steps if kind != "request_range"])
        with self.lock:
            if path != "kv/txn" or "compare" not in request:
                ranges = ({"response_range": {"kvs": self.range(each)}} for _, each in steps)
                return {"token": "", "responses": [*ranges]}
            revisions = ((self.name(each), each["mod_revision"]) for each in request["compare"])
            if any(self.keys.get(name, (0, 0))[1] != wanted for name, wanted in revisions):
                return {}
            for _, each in steps:
                self.put(self.name(each), each.get("value") and b64decode(each["value"]).decode())
                self.revision -= 1  # all changes have the same one
            self.revision += 1
            return {"succeeded": True}

    def range(self, request):
        first = self.name(request)
        return [
            {"key": b64encode(f"/pgha/{name}".encode()), "value": b64encode(value.encode()),
             "mod_revision": revision, "create_revision": created}
            for name, (value, revision, created) in [*self.keys.items()]
            if name == first or ("range_end" in request and name.startswith(first))
        ]  # fmt: skip

    @staticmethod
    def name(request):
        return b64decode(request["key"]).decode().removeprefix("/pgha/")


class Member:
    """The host node2, below a temporary folder."""

    def __init__(self, root):
        self.root, self.data, self.etcd, self.rules = root, root / "data", Etcd(), list[str]()
        self.status = ""
        self.create_files()
        self.postmaster = subprocess.Popen([root / "postgres", str(3 * WAIT_SECONDS)])
        (self.data / "postmaster.pid").write_text(f"{self.postmaster.pid}\n\n\n\n\n\n\nready\n")
        for name in PATHS:
            module, constant = name.split(".")
            path = getattr(sys.modules[f"pgha.agents.early_failover.{module}"], constant)
            self.replace(name, str(self.path(path)))
        for name, value in QUICK.items():
            self.replace(name, value)
        self.replace("nftables._call", self.nftables)
        self.replace("probes.answers", lambda *_: True)
        self.replace("status.notify", self.notify)
        self.replace("dcs.context_of", self.certificates)
        self.replace("dcs.Dcs._post", lambda _, *request: self.etcd.post(*request))
        self.replace("dcs.Dcs._watch", lambda *_: None)
        self.replace("postgres.Postgres.hurry_promotion", lambda _: None)
        patch("pgha.agents.common.etcd.HTTPSConnection").start()
        os.environ["PATH"] = f"{root}/18/bin:{os.environ['PATH']}"

    @staticmethod
    def replace(name, value):
        patch(f"pgha.agents.early_failover.{name}", value).start()

    def path(self, name):
        return self.root / name[1:] if name.startswith("/") else self.root / "18/bin" / name

    def create_files(self):
        for name in (*INPUTS["file"], *PROGRAMS):
            self.path(name).parent.mkdir(parents=True, exist_ok=True)
        for name, script in PROGRAMS.items():
            self.path(name).write_text(f"#!/bin/sh\n{script}\n")
            self.path(name).chmod(0o755)
        for name in INPUTS["file"][-3:]:
            self.path(name).write_text("certificate")
        (self.root / "postgres").symlink_to(shutil.which("sleep") or "")
        for name in ("global", "pg_tblspc", "pg_wal/archive_status"):
            (self.data / name).mkdir(parents=True)
        for name, text in (("PG_VERSION", "18"), ("standby.signal", ""), ("global/pg_control", "")):
            (self.data / name).write_text(text)
        (self.data / f"pg_wal/{1:08}{0:016}").write_bytes(struct.pack("=HHIQ", 0, 0, 1, 0))
        login = {"hosts": ["10.0.0.12:2379"], "username": "", "password": ""}
        own = settings.Settings(
            "node2", ADDRESSES["node2"], 8008, 5432, [*ADDRESSES.values()], ["10.0.0.31"], [], True,
            f"{self.root}/18/bin", str(self.data), str(self.root), CONFIG,
            {"namespace": "/", "scope": "pgha", "etcd3": login}, {},
        )  # fmt: skip
        self.path(settings.FILE).write_text(json.dumps(own._asdict()))

    def certificates(self, _):
        if any(self.path(name).read_bytes() != b"certificate" for name in INPUTS["file"][-3:]):
            raise OSError("no certificate")

    def nftables(self, commands):
        self.rules.append(commands)
        return True, "reject"

    def notify(self, message):
        self.status = message[7:] if message.startswith("STATUS=") else self.status

    def patroni(self, leader):
        """Write the keys that Patroni renews in each of its loops."""
        with self.etcd.lock:
            for name, address in ADDRESSES.items():
                member = {"conn_url": f"postgres://{address}", "state": "running"}
                self.etcd.put(f"members/{name}", member | {"xlog_location": 150})
            if not self.etcd.get("sync").get("leader"):
                self.etcd.put(
                    "sync", {"leader": "node1", "sync_standby": "node2,node3", "quorum": 1}
                )
            self.etcd.put("leader", leader)
            return self.etcd.revision


def damage(member, defect):
    kind, name, manner = defect
    if kind in ("file", "directory", "data", "kernel"):
        path = member.data / name if kind == "data" else member.path(name)
        damage_path(Path(name.format(member.postmaster.pid)) if kind == "kernel" else path, defect)
    elif kind == "key":
        damage_key(member.etcd, name + "node3" if name.endswith("/") else name, manner)
    elif kind == "dynamic":
        config = CONFIG | {name: "" if manner == EMPTY else f"{CONFIG[name]}s"}
        member.etcd.put("config", {n: config[n] for n in config if n != name or manner != MISSING})
    elif name in PROGRAMS:
        text = {EMPTY: "", MALFORMED: "#!/bin/sh\necho ???; exit 3"}.get(manner)
        slow = f"#!/bin/sh\nsleep {SLOW_SECONDS}\n{PROGRAMS[name]}"
        member.path(name).unlink()
        if manner != MISSING:
            member.path(name).write_text(slow if text is None else text)
            member.path(name).chmod(0o755)
    elif name == "libnftables.so.1":
        member.replace("nftables._call", failing(nftables._call, manner))
    elif name == "etcd":
        member.etcd.before = failing(lambda _: None, manner, etcd.EtcdError)
    elif name == "of the self-test":
        patch("os.fdatasync", lambda _: time.sleep(WAIT_SECONDS)).start()
    elif name == "Patroni":
        member.replace("probes.answers", failing(lambda *_: True, manner))
    elif kind == "socket":
        path = member.path(name) if name[0] == "/" else member.root / ".s.PGSQL.5432"
        on_audit(("socket.connect", "socket.bind"), path, failing(lambda *_: None, manner))


def failing(function, manner, error=OSError):
    def call(*arguments):
        if manner != SLOW:
            raise error(manner)
        time.sleep(SLOW_SECONDS)
        return function(*arguments)

    return call


def on_audit(events, path, action):
    def hook(event, arguments):
        if event in events and any(str(path) in str(each) for each in arguments[:2]):
            action(event, arguments)

    sys.addaudithook(hook)


def damage_path(path, defect):
    def refuse_writes(event, arguments):  # root could write in spite of the mode
        if event != "open" or arguments[2] & (os.O_WRONLY | os.O_RDWR):
            raise PermissionError(path)

    if defect.kind == "kernel" or defect.manner == SLOW:
        on_audit(("open", "os.listdir", "os.scandir"), path, failing(lambda *_: 0, defect.manner))
    elif defect.manner == UNWRITABLE:
        on_audit(("open", "os.rename", "os.remove", "socket.bind"), path, refuse_writes)
    else:
        shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)
        if defect.manner != MISSING:
            path.write_bytes(b"" if defect.manner == EMPTY else b'\xff{"ttl": [')


def damage_key(store, name, manner):
    if manner in (SLOW, UNWRITABLE):
        fail = failing(lambda: None, manner, etcd.EtcdError)
        store.before = lambda written: fail() if name in written else None
    else:
        store.put(
            name, {EMPTY: "", MALFORMED: '{"lock": [], "position": 7, "name": [1]}'}.get(manner)
        )


def wait(what, ready):
    end = time.monotonic() + WAIT_SECONDS
    while not ready():
        if time.monotonic() > end:
            raise AssertionError(f"waited in vain until {what}")
        time.sleep(0.03)


def story(member, defect):
    store = member.etcd
    store.put("config", CONFIG)
    member.patroni("node1")
    store.put("gate/primary", {"name": "node1", "position": [1, 100]})
    running = Thread(target=service.Service(True, True).run, daemon=True)
    running.start()
    wait("it runs", lambda: member.status and Path(pre_promote.SOCKET).exists())
    with store.lock:
        damage(member, defect)
    if defect.stops_the_gate:
        if defect.manner != SLOW:  # the service would wait for it longer than this test
            wait("its status names the defect", lambda: member.status.startswith("failing:"))
        return
    lock = member.patroni("node3")
    # Without a report, the candidate sees this member stream from it.
    wait("it is fenced", lambda: "reject" in "".join(member.rules) or "fail" in member.status
         or store.get("config").get("synchronous_mode") != "quorum")  # fmt: skip
    lock = member.patroni("node2")
    with store.lock:
        store.put("gate/reports/node3", {"lock": lock, "position": [1, 150]})
    answer = pre_promote.verdict()
    assert answer.startswith(pre_promote.PASSED), answer
    subprocess.run(["rm", "-rf", member.data / "standby.signal"])
    pulses: dict[int, float] = {}
    wait("it has tested itself as the primary", lambda: len(note_pulse(store, pulses, defect)) > 4)
    assert max(pulses.values()) < 3, "it has reported a hang"
    assert running.is_alive(), "the gate has ended"
    assert member.postmaster.poll() is None, "it has stopped a healthy primary"
    assert "add element" not in "".join(member.rules), "it has closed a port"


def note_pulse(store, pulses, defect):
    """Return the seconds of a hang by pulse. The replicas test a primary without one."""
    if defect == ("key", "pulse", UNWRITABLE):
        return pulses.update(dict.fromkeys(range(5), 0)) or pulses
    if (pulse := store.get("pulse")).get("name") == "node2":
        pulses[store.keys["pulse"][1]] = pulse["seconds"]
    return pulses


def run(defect):
    os.dup2(2, 1)  # the service's programs inherit stdout, which is for the results
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        member, log = Member(Path(folder)), StringIO()
        try:
            with redirect_stdout(log):
                story(member, defect)
        except Exception as error:
            return f"{error!r} after {log.getvalue().splitlines()[-3:]}"
        finally:
            sys.stdout = log
            member.postmaster.kill()
    return ""


def has_stand_in(defect: Defect) -> bool:
    """Return whether a defect is of this process. Containers have the others."""
    others = (LAUNCHER, LIBRARY, "systemd", "replicas", "of the WAL receiver")
    return defect.kind not in ("field", "service") and defect.name not in others


# Patroni could not promote a member with these either. Without the signal, it is a second primary.
FATAL = {
    Defect("data", "standby.signal", MISSING),
    Defect("socket", "etcd", MISSING),
    # Any such file is the mark of data that is half rewound.
    *(Defect("data", "pgha-rewinding", manner) for manner in (EMPTY, MALFORMED)),
    *(Defect("key", name, UNWRITABLE) for name in ("sync", "gate/primary")),
    *(Defect("data", "pg_wal", manner) for manner in (MISSING, EMPTY, MALFORMED)),
}

if __name__ == "__main__":
    defects = [each for each in DEFECTS if has_stand_in(each) and each not in FATAL]
    defects = [each for each in defects if " ".join(sys.argv[1:]) in str(each)]
    with get_context("fork").Pool(AT_ONCE, maxtasksperchild=1) as pool:
        results = pool.map(run, defects, chunksize=1)
    print(json.dumps(dict(zip(map(str, defects), results, strict=True)), indent=2))
