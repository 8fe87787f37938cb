"""The members' own steps of a major upgrade, with a fault at each of their actions."""

import json
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path

import pytest

from pgha.agents.common.keys import CONFIG, LOCK, Key, Keys, Transaction
from pgha.agents.upgrade import primary, replica
from pgha.agents.upgrade.member import SYSTEM, Failure, Member, Settings

OLD, NEW, CONTROL = "7", "8", "data/global/pg_control"


class Killed(BaseException):
    """The process ends at once."""


@dataclass
class World:
    """A host and etcd. A directory holds the system identifier of its data.

    + fault, at: what happens at which action
    + replayed: the position of the replicas; the primary's last checkpoint begins at 9
    """

    fault: str = ""
    at: int = 0
    actions: int = 0
    notes: dict[str, str] = field(default_factory=lambda: {"pools": "paused"})
    paths: dict[str, str] = field(default_factory=lambda: {"data": OLD, CONTROL: ""})
    keys: dict[str, Key] = field(default_factory=dict)
    postgres: bool = True
    patroni: bool = True
    is_enabled: bool = True
    revision: int = 1
    replayed: int = 10

    def __post_init__(self) -> None:
        for name, value in {SYSTEM: OLD, LOCK: "node1", CONFIG: "{}"}.items():
            self.put(name, value)

    def put(self, name: str, value: str | None) -> None:
        self.revision += 1
        self.keys[name] = Key() if value is None else Key(value, self.revision)

    def read(self, *_: str) -> Keys:
        return Keys(dict(self.keys))

    def commit(self, transaction: Transaction, keys: Keys) -> bool:
        if any(self.keys[name].revision != keys[name].revision for name in transaction.unchanged):
            return False
        for name, value in transaction.changes.items():
            self.put(name, value)
        return True

    def act(self, action, may_fail: bool = True):
        """Take an action, with the fault before it or after it."""
        self.actions += 1
        fault = self.fault if self.actions == self.at else ""
        if fault == "resumed" and self.read().is_paused:
            self.put(CONFIG, "{}")
        elif fault == "other primary" and not self.postgres and self.keys[SYSTEM].value == OLD:
            self.put(LOCK, "node2")
        elif fault == "error" and may_fail:
            raise Failure("it has failed")
        result = action()
        if fault == "no answer" and may_fail:
            raise Failure("it has had its effect")
        if fault == "power failure":
            self.postgres, self.patroni = False, self.is_enabled
        if fault in ("killed", "power failure"):
            raise Killed
        return result

    def start(self) -> None:
        """Start PostgreSQL, as Patroni does."""
        if self.patroni and self.paths.get("data") == self.keys[SYSTEM].value:
            assert CONTROL in self.paths or self.paths["data"] == NEW
            self.postgres = True

    def run(self, words: list[str]) -> tuple[int, str]:
        paths = self.paths
        match words:
            case ["systemctl", action, *options]:
                if action in ("enable", "disable"):
                    self.is_enabled = action == "enable"
                if action in ("start", "stop") or "--now" in options:
                    self.patroni = action in ("start", "enable")
            case ["patronictl", "restart", *_]:
                self.start()
            case ["patronictl", action, *_]:
                self.put(CONFIG, json.dumps({"pause": True} if action == "pause" else {}))
            case ["old/pg_ctl", "stop", *_]:
                self.postgres = False
            case ["old/pg_ctl", "status", *_]:
                return int(not self.postgres), ""
            case [_, path] if "controldata" in words[0]:
                return (
                    0,
                    f"Database system identifier: {paths[path]}\nLatest checkpoint location: 0/9",
                )
            case ["step", "create" | "unpack", *_]:
                paths["new"] = NEW
            case ["step", "link", *_]:
                assert not self.postgres
                paths[f"{CONTROL}.old"] = paths.pop(CONTROL)
            case ["step", "analyze", *_]:
                assert self.keys[SYSTEM].value == NEW, "the new server changes the linked files"
            case ["test", "-e", path]:
                return int(path not in paths), ""
            case ["mv", _, source, target]:
                assert target not in paths
                paths[target] = paths.pop(source)
            case ["rm", _, path]:
                paths.pop(path, None)
            case ["install", *_, path]:
                paths[path] = ""
            case ["curl", _]:
                return 0, json.dumps(
                    {"pause": self.read().is_paused, "xlog": {"replayed_location": self.replayed}}
                )
        return 0, ""


class FakeMember(Member):
    def __init__(self, world: World, name: str) -> None:
        self.world = world
        super().__init__(Settings(
            name, "node1", "node3", OLD, "data", "rest", "new", "old", "new", "step", 5432, "",
            dict.fromkeys(("node1", "node2", "node3"), ""), {"scope": "shop"}, ["patronictl"],
            ["curl"], [], "", ["patroni.yml"], [LOCK],
        ), Path())  # fmt: skip

    def note(self, name):
        return self.world.notes.get(name, "")

    def write_note(self, name, text):
        self.world.act(lambda: self.world.notes.update({name: text}), may_fail=False)

    def _shell(self, *words):
        return [*words[3 if words[0] == "become" else 1 :]]

    def execute(self, *words):
        may_fail = words[0] != "test" and words[1] != "status"
        try:
            return self.world.act(lambda: self.world.run([*words]), may_fail)
        except Failure:
            return 1, ""

    def etcd(self, request):
        return self.world.act(lambda: request(self.world))


@pytest.fixture(autouse=True)
def without_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = count()
    monkeypatch.setattr("pgha.agents.upgrade.member.time", type("Time", (), {
        "sleep": lambda _: None, "monotonic": lambda: next(clock),
    }))  # fmt: skip


def each_action(fault: str, name: str):
    """Yield the end of a run for each action at which a fault can happen."""
    for at in count(1):
        world = World(fault, at)
        if name != "node1":
            world.put(SYSTEM, NEW)
        for _ in ("the first start", "systemd or the same command starts it again"):
            try:
                (primary if name == "node1" else replica).run(FakeMember(world, name))
                break
            except (Killed, Failure):
                continue
        if world.actions < at:
            assert at > 5
            return
        yield world


@pytest.mark.parametrize(
    "fault", ["killed", "power failure", "error", "no answer", "resumed", "other primary"]
)
def test_the_primary_ends_with_the_data_that_etcd_names(fault: str) -> None:
    ends = set()
    for world in each_action(fault, "node1"):
        state = world.notes["state"]
        system = {"started": NEW, "failed": OLD}[state]
        assert world.paths["data"] == world.keys[SYSTEM].value == system, world
        assert (world.patroni, world.is_enabled, world.read().is_paused) == (True, True, False)
        assert "new" not in world.paths
        if state == "failed":
            assert CONTROL in world.paths, "the old data can start"
        elif fault == "other primary":
            assert world.keys[LOCK].value != "node2"
        ends.add(state)
    assert ends == {"started", "failed"}


def test_no_upgrade_is_committed_after_patroni_was_resumed_or_has_another_primary() -> None:
    for name, value in ((CONFIG, "{}"), (LOCK, "node2")):
        member = FakeMember(world := World(), "node1")
        primary.prepare(member)
        primary.upgrade(member)
        world.put(name, value)
        assert not primary.run(member)
        assert (world.keys[SYSTEM].value, world.paths["data"]) == (OLD, OLD)
        assert world.postgres is False, "Patroni decides whether it starts"


@pytest.mark.parametrize(
    "world",
    [World(replayed=9), *(World(notes={"pools": n}) for n in ("busy", "rows")), World(notes={})],
    ids=["the way back lacks WAL", "a pool is not paused", "unlogged rows", "the run has ended"],
)
def test_the_old_version_stays_if_the_others_are_not_ready(world: World) -> None:
    assert not primary.run(FakeMember(world, "node1"))
    assert (world.keys[SYSTEM].value, world.paths["data"], world.postgres) == (OLD, OLD, True)


def test_an_upgrade_that_is_taken_back_starts_the_primary_before_it_resumes_patroni() -> None:
    member = FakeMember(world := World(), "node1")
    primary.prepare(member)
    primary.upgrade(member)
    primary.roll_back(member)
    assert (world.postgres, world.read().is_paused) == (True, False)


@pytest.mark.parametrize("fault", ["killed", "power failure", "error", "no answer"])
def test_a_replica_follows_and_the_keeper_keeps_the_old_data(fault: str) -> None:
    for world in each_action(fault, "node2"):
        assert (world.notes["state"], world.patroni) == ("started", True)
        assert world.paths["data"] in (NEW, ""), "Patroni re-creates an empty one"
    for world in each_action(fault, "node3"):
        assert (world.notes["state"], world.paths["data"]) == ("kept", OLD)
        assert (world.postgres, world.patroni, world.is_enabled) == (False, False, False)
