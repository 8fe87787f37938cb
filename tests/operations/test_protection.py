"""What the check `protection` says about each kind of repository, and what a deploy prints."""

import json
import re
from contextlib import nullcontext
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import pytest
import yaml

from pgha.facts.seals import LastPass, SealStatus
from pgha.model.deploy.record import Record
from pgha.model.deploy.record import settings as recorded
from pgha.model.errors import ClusterError
from pgha.model.settings import bucket_history, bucket_protection
from pgha.model.settings.bucket_protection import Protection
from pgha.model.settings.bucket_requests import Request, Response
from pgha.model.settings.options import Options
from pgha.model.settings.repositories import S3, Azure
from pgha.model.tasks import TASKS
from pgha.operations import guards, run
from pgha.operations.checks import protection
from pgha.operations.pgbackrest import protection as deploys
from tests.support import harness
from tests.support.cases import FOLDER
from tests.support.clusters import (
    BUCKET,
    ELSEWHERE,
    FIVE_HOSTS,
    OFFSITE,
    ROOT,
    SECRETS,
    WITH_BUCKET,
    cluster_with,
)
from tests.support.results import expect

ALL = ("postgres", "etcd", "haproxy", "pgbackrest")
NOON = 1772366400
BACKUPS: Any = {
    "backups": [
        {"repository": 2, "type": "full", "stopped": NOON - 7200},
        {"repository": 1, "type": "full", "stopped": NOON},
        {"repository": 1, "type": "full", "stopped": NOON + 86400},
    ]
}
SEEN, UNSEEN = {"at": NOON + 60, "seen": True}, {"at": NOON + 120, "seen": False}


def last_pass(seconds: int = 20, **changes: object) -> LastPass:
    main = {"problem": "", "since": NOON, "vanished": [], **changes}
    status = json.dumps({"at": NOON, "repositories": {"main": main}})
    return SealStatus().process([str(NOON + seconds), status])


@pytest.mark.parametrize(
    ("last", "status", "evidence", "hint"),
    [
        (last_pass(), "ok", "sealed back to 2026-03-01 12:00:00 UTC", ""),
        (None, "failed", "not sealed", "journalctl -u pgha-seals"),
        (last_pass(360), "failed", "has stopped: it last ran 6 min ago", "A deploy"),
        (last_pass(problem="the disk is full"), "failed", "stopped: the disk is full", "A deploy"),
        (last_pass(vanished=[SEEN, UNSEEN]), "failed", "before 2026-03-01 12:02:00", "--as-of"),
        (last_pass(problem="x", vanished=[UNSEEN]), "failed", "x; backups or WAL", "break-in.md"),
        (last_pass(vanished=[SEEN]), "warning", "1 deletion", "pgha-seals release"),
        (last_pass(since=None), "warning", "no full backup", "pgha backup full"),
    ],
)
def test_a_directory(last: LastPass | None, status: str, evidence: str, hint: str) -> None:
    outcome = protection.evaluate(cluster_with(), last, BACKUPS, {})
    expect(outcome, status, evidence)
    assert hint in outcome.hint


@pytest.mark.parametrize(
    ("settings", "evidence"),
    [
        ({"pgbackrest_unprotected": ["main"]}, "not protected: it is in pgbackrest_unprotected"),
        ({"pgbackrest_repositories": [ELSEWHERE]}, "UTC; elsewhere: not protected"),
        ({"groups": {**dict.fromkeys(FIVE_HOSTS, ()), "node1": ALL}}, "root on"),
    ],
)
def test_what_is_not_protected_by_design_is_a_warning(settings: Any, evidence: str) -> None:
    outcome = protection.evaluate(cluster_with(**settings), last_pass(), BACKUPS, {})
    expect(outcome, "warning", evidence)


@pytest.mark.parametrize(
    ("buckets", "info", "status", "evidence"),
    [
        ({"main": Protection(expiry="so")}, BACKUPS, "ok", "back to 2026-03-01 12:00:00 UTC"),
        ({"main": Protection("a flaw")}, BACKUPS, "failed", "not protected: a flaw"),
        ({"main": Protection(doubt="a role")}, BACKUPS, "warning", "could not test"),
        ({"main": Protection()}, {"backups": []}, "failed", "no full backup"),
        ({"main": Protection(deleted=["1F", "2F"])}, BACKUPS, "warning", "2 backups deleted early"),
        ({}, None, "warning", "could not read"),
    ],
)
def test_a_bucket(buckets: Any, info: Any, status: str, evidence: str) -> None:
    expect(protection.evaluate(cluster_with(**WITH_BUCKET), None, info, buckets), status, evidence)


def test_a_rotated_bucket_says_which_backups_it_means() -> None:
    cluster, buckets = cluster_with(**WITH_BUCKET), {"main": Protection()}
    outcome = protection.evaluate(cluster, None, BACKUPS, buckets, ["main"])
    expect(outcome, "ok", "with the present passphrase")
    assert "pgha rotate" in protection.evaluate(cluster, None, None, buckets, ["main"]).hint


def test_a_bucket_protects_the_backups_of_a_database_host() -> None:
    groups = {**dict.fromkeys(FIVE_HOSTS, ()), "node1": ALL}
    cluster = cluster_with(groups=groups, pgbackrest_repositories=[OFFSITE])
    expect(protection.evaluate(cluster, last_pass(), BACKUPS, {"offsite": Protection()}), "ok")


def test_the_worst_repository_decides() -> None:
    cluster = cluster_with(pgbackrest_repositories=[OFFSITE, ELSEWHERE])
    outcome = protection.evaluate(cluster, last_pass(), BACKUPS, {"offsite": Protection("a flaw")})
    expect(outcome, "failed", "main: sealed", "offsite: not protected: a flaw", "elsewhere: not")


def test_a_refusal_has_the_policy_of_the_manual_and_keeps_other_names() -> None:
    bucket = S3.model_validate(OFFSITE | {"bucket": "acme-backups", "path": "/pgha"})
    error = bucket_protection.refusal(bucket, "a flaw", ("nas",))
    (policy,) = re.findall(r"(?s)```json(.*?)```", (ROOT / "docs/bucket.md").read_text())
    assert json.loads("".join(error.details)) == json.loads(policy)
    assert 'pgbackrest_unprotected = ["nas", "offsite"]' in error.hint


def examine(
    bucket: S3 | Azure, keys: dict[str, str], writes: bool = False, **responses: str
) -> Protection:
    """Test a service that answers each method in one way, also to anonymous requests."""

    def send(request: Request, is_anonymous: bool = False) -> Response:
        return Response(f"HTTP/1.1 {responses[request.method]}")

    return bucket_protection.examine(bucket, keys, send, writes)


def test_a_role_is_not_tested() -> None:
    assert "role" in examine(S3.model_validate(OFFSITE), {}).doubt


@pytest.mark.parametrize(
    ("deletion", "outcome"),
    [
        ("204", Protection(bucket_protection.DELETES)),
        (
            "403\n\n<Code>AccessDenied</Code>",
            Protection(doubt="could not write pgha-probe (HTTP 403)"),
        ),
    ],
)
def test_a_flaw_outweighs_a_failed_write(deletion: str, outcome: Protection) -> None:
    responses = {"GET": "403", "HEAD": "404", "PUT": "403", "DELETE": deletion}
    assert examine(S3.model_validate(OFFSITE), {"key": "k"}, True, **responses) == outcome


def test_a_service_that_validates_before_it_tests_permissions_is_not_refused() -> None:
    outcome = examine(
        S3.model_validate(OFFSITE), {"key": "k"},
        GET="200\n\n<VersioningConfiguration><Status>Enabled</Status>",
        DELETE="403\n\n<Code>AccessDenied</Code>", PUT="400\n\n<Code>MalformedXML</Code>",
    )  # fmt: skip
    assert (outcome.flaw, outcome.doubt) == ("", "")


@pytest.mark.parametrize(
    ("token", "flaw", "doubt"),
    [
        ("?sp=rcwdl&sr=c", "", ""),
        ("sp=rcwdly&sr=c", "the SAS can delete versions", ""),
        ("sp=rcwdl&ss=b&srt=sco", "the SAS can delete the container", ""),
        ("si=backups&sr=c", "", "the SAS has its permissions from a stored policy"),
    ],
)
def test_a_sas_of_a_container_with_versions(token: str, flaw: str, doubt: str) -> None:
    settings = {key: OFFSITE[key] for key in ("name", "path", "retention_days", "full_schedule")}
    settings |= {"type": "azure", "account": "a", "container": "c", "key_type": "sas"}
    bucket = Azure.model_validate(settings)
    head = "200\nx-ms-version-id: 2026-03-01T12:00Z"
    outcome = examine(bucket, {"key": token}, HEAD=head)
    assert (outcome.flaw, outcome.doubt) == (flaw, doubt)


@pytest.mark.parametrize(
    ("name", "text", "status"),
    [
        ("no-versions", "ERROR: an intruder", [1]),
        ("repair", "WARNING: an intruder", []),
        ("unreachable", "WARNING: could not test", []),
    ],
)
def test_how_a_deploy_ends(monkeypatch, capsys, name: str, text: str, status: list[int]) -> None:
    actual: list[int] = []
    monkeypatch.setattr(run, "_exit_status", actual)
    case = FOLDER / "pgbackrest.protection.try_keys" / f"{name}.yaml"
    harness.run(deploys.try_keys, yaml.safe_load(case.read_text()))
    assert text in capsys.readouterr().out
    assert actual == status


@pytest.mark.parametrize(
    ("situation", "is_refused"),
    [
        ({}, True),
        ({"applied": Record()}, True),
        ({"applied": Record(), "options": {"bootstrap": "empty"}}, False),
        ({"had": [OFFSITE]}, False),
        ({"had": [OFFSITE | {"path": "/old"}]}, True),
        ({"options": {"new_repository": "yes"}}, True),
        ({"had": [OFFSITE], "options": {"new_repository": "yes"}}, False),
        ({"task": "rotate passwords"}, False),
        ({"task": "remove"}, False),
    ],
)
def test_only_a_new_bucket_stops_a_deploy(monkeypatch, situation, is_refused):
    node: Any = SimpleNamespace(cluster=cluster_with(pgbackrest_repositories=[OFFSITE]), name="a")
    before = recorded(cluster_with(pgbackrest_repositories=situation.get("had", [])))
    monkeypatch.setattr(run, "task", lambda: TASKS[situation.get("task", "deploy")])
    monkeypatch.setattr(run, "options", lambda: Options(**situation.get("options", {})))
    monkeypatch.setattr(run, "first_of", lambda _: True)
    monkeypatch.setattr(deploys, "_testers", set)
    monkeypatch.setattr(deploys, "examine", lambda *_, **__: Protection("a flaw"))
    applied = situation.get("applied", Record(settings=before, version="1"))
    with pytest.raises(ClusterError, match="a flaw") if is_refused else nullcontext():
        deploys.begin_deploy(node, SECRETS, applied)


AZURE = {"type": "azure", "account": "a", "container": "c", "path": "/p", "key_type": "sas"}
GCS = {"type": "gcs", "bucket": "backups", "path": "/p"}


def begin_deploy(
    monkeypatch, store: dict[str, Any], response: str, is_new: bool = True, **options: Any
) -> None:
    """Begin a deploy with a bucket that gives one response to all requests."""
    node: Any = SimpleNamespace(
        cluster=cluster_with(pgbackrest_bucket=store), name="a", clock_ahead=0
    )
    secrets: Any = SimpleNamespace(key=lambda *_: "si=backups&sr=c")
    monkeypatch.setattr(run, "task", lambda: TASKS["deploy"])
    monkeypatch.setattr(run, "options", lambda: Options(**options))
    monkeypatch.setattr(run, "first_of", lambda _: True)
    monkeypatch.setattr(deploys, "_testers", set)
    monkeypatch.setattr(deploys, "sender", lambda *_: lambda *_: Response(response))
    applied = Record() if is_new else Record(settings=recorded(node.cluster), version="1")
    deploys.begin_deploy(node, secrets, applied)


@pytest.mark.parametrize(
    ("store", "response", "doubt"),
    [
        (GCS, "", "Google"),
        (BUCKET | {"key_type": "auto"}, "", "role of an instance"),
        (AZURE, "HTTP/1.1 201\nx-ms-version-id: 1", "stored policy"),
        (BUCKET, "HTTP/1.1 403\n\n<Code>AccessDenied</Code>", "could not write"),
    ],
)
def test_a_new_bucket_that_cannot_be_tested_needs_consent(monkeypatch, store, response, doubt):
    warnings: list[str] = []
    monkeypatch.setattr(run, "is_preview", lambda: False)
    monkeypatch.setattr(guards, "tell", warnings.append)
    with pytest.raises(ClusterError, match=doubt) as refusal:
        begin_deploy(monkeypatch, store, response)
    assert re.search(r'pgbackrest_unprotected = \["main"\].*anyway', refusal.value.hint)
    begin_deploy(monkeypatch, store, response, is_new=False)
    begin_deploy(monkeypatch, store, response, bootstrap="empty")
    assert not warnings
    begin_deploy(monkeypatch, store, response, anyway="yes")
    assert doubt in warnings[0]


def test_a_timeout_of_a_new_bucket_is_not_refused(monkeypatch):
    monkeypatch.setattr(run, "is_preview", lambda: False)
    begin_deploy(monkeypatch, BUCKET, "no answer in 5 s")


def test_a_plan_only_warns_about_a_new_bucket_that_cannot_be_tested(monkeypatch):
    warnings: list[str] = []
    monkeypatch.setattr(run, "is_preview", lambda: True)
    monkeypatch.setattr(deploys, "say", warnings.append)
    begin_deploy(monkeypatch, GCS, "")
    assert "cannot test Google" in warnings[0]


def test_backups_before_the_last_old_full_one_may_be_gone() -> None:
    labels = [f"202603{day:02}-010000F" for day in (1, 8, 15, 22)]
    labels += [f"{labels[0]}_20260307-010000D", f"{labels[1]}_20260309-010000D"]
    now = datetime(2026, 3, 22, 1, 5, tzinfo=UTC)
    assert bucket_history.not_expired(labels, 14, now) == {*labels[1:4], labels[5]}
    assert bucket_history.not_expired(labels, 30, now) == {*labels}


def test_the_history_is_read_to_its_last_page() -> None:
    labels = ["20260301-010000F", "20260301-010000F_20260302-010000D"]
    more = "<IsTruncated>true</IsTruncated><NextKeyMarker>a/b</NextKeyMarker>"

    def send(request, is_anonymous=False):
        is_second = request.query.startswith("key-marker=a%2Fb&")
        key = f"<Key>2026/{labels[is_second]}.manifest.zst</Key>"
        return Response(f"HTTP/1.1 200\n\n{key}{'' if is_second else more}</ListVersionsResult>")

    assert bucket_history.completed("/pgha", "shop", send) == {*labels}


@pytest.mark.parametrize("end", ["\r\n", "\n"])
def test_a_listing_may_arrive_in_chunks(end: str) -> None:
    name = "000000010000000000000004"
    body = (
        f"<DeleteMarker><Key>a/{name}-0.zst</Key><LastModified>1970-01-01T00:04:30.000Z"
        "</LastModified></DeleteMarker></ListVersionsResult>"
    )
    for cut in range(1, len(body)):
        chunks = "".join(f"{len(part):x}{end}{part}{end}" for part in (body[:cut], body[cut:], ""))
        page = Response(f"HTTP/1.1 200 OK{end}Transfer-Encoding: chunked{end}{end}{chunks}")
        assert bucket_history.deleted_wal("/a", "", lambda *_, page=page: page) == [(270, name)]
