"""An intruder on a database host cannot destroy the backups."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import UTC, datetime

from pgha.facts.pgbackrest import PgbackrestInfo, Repository
from pgha.facts.seals import LastPass, SealStatus
from pgha.model.cluster import Cluster, Node
from pgha.model.secrets import Secrets
from pgha.model.settings import bucket_protection
from pgha.model.settings.bucket_protection import BucketRepository, Protection
from pgha.model.settings.repositories import MAIN, Posix
from pgha.model.tasks import command
from pgha.model.text import count
from pgha.operations.checks.backups import age
from pgha.operations.checks.result import CheckResult
from pgha.operations.pgbackrest import protection, repositories, seals
from pgha.operations.util.reading import read

Facts = tuple[LastPass | None, Repository | None, Mapping[str, Protection], Collection[str]]
STALE_SECONDS = 300  # as in the alert BackupProtectionStopped
BREAK_IN = "If an intruder may have done this, follow docs/break-in.md."
AS_OF = "A restore with `--as-of TIME` reads the repository as it was before."
RELEASE = (
    "On the repository host, `sudo pgha-seals list` shows the files, and"
    " `sudo pgha-seals release ID` deletes them permanently."
)
STOPPED = (
    f"On the repository host, `journalctl -u {seals.SERVICE}` shows why."
    " A deploy starts the sealing again."
)
ROTATING = "This is normal until `pgha rotate passphrase` has ended. "
ADD_ONE = 'For protected backups, see "Add a repository" in docs/backups.md.'


def collect(node: Node, secrets: Secrets) -> Facts:
    """Return the last pass of the sealing, the backups, the buckets, and which were rotated."""
    cluster = node.cluster
    info, buckets = read(PgbackrestInfo, stanza=cluster.stanza), {}
    for bucket in protection.buckets(cluster):
        if info and repositories.find_number(cluster, bucket.name) not in info["errors"]:
            keys = protection.examine(node, bucket, secrets, writes=False)
            deleted = None if keys.flaw or keys.doubt else protection.deleted(node, bucket, secrets)
            buckets[bucket.name] = replace(keys, deleted=deleted)
    rotated = [name for name in buckets if secrets.passphrase_number(name) > 1]
    return read(SealStatus) if cluster.pgbackrest.sealed else None, info, buckets, rotated


def evaluate(
    cluster: Cluster,
    last: LastPass | None,
    info: Repository | None,
    buckets: Mapping[str, Protection],
    rotated: Collection[str] = (),
) -> CheckResult:
    """An intruder on a database host cannot destroy the backups, and no sealed one has vanished.

    It says how far back each repository is protected. It fails if the sealing of a directory has
    stopped, if sealed files have vanished before their time, or if a bucket's keys can destroy
    versions. Vanished files only cause a warning once `--as-of` has read them. It also warns about
    a bucket that it cannot test, about SFTP, about backups on the database host itself, and about
    each repository in `pgbackrest_unprotected`. In S3, it warns about backups that were deleted
    early, until they would have expired. The alert `BackupsVanished` pages for these in any bucket.
    Do: See "Sealed backups" in docs/backups.md, or "Limit the keys" in docs/bucket.md.
    """
    results, every = {}, repositories.by_number(cluster)
    for number, each in every.items():
        if each.name in cluster.pgbackrest.unprotected:
            hint = f"To protect {each.name}, remove it from that setting, and deploy."
            outcome = CheckResult("warning", "not protected: it is in pgbackrest_unprotected", hint)
        elif isinstance(each, Posix):
            outcome = _of_directory(cluster, each.name, last)
        elif isinstance(each, BucketRepository):
            since = _oldest_backup(info, number)
            outcome = _of_bucket(each.name, buckets.get(each.name), since, each.name in rotated)
        else:
            outcome = CheckResult("warning", "not protected: SFTP lets the keys delete", ADD_ONE)
        results[f"{each.name}: " if len(every) > 1 else ""] = outcome
    return CheckResult(
        min((each.status for each in results.values()), key=("failed", "warning", "ok").index),
        "; ".join(prefix + each.evidence for prefix, each in results.items()),
        " ".join(dict.fromkeys(each.hint for each in results.values() if each.hint)),
    )


def _of_directory(cluster: Cluster, name: str, last: LastPass | None) -> CheckResult:
    state = last.status["repositories"].get(name) if last else None
    if not (last and state):
        return CheckResult("failed", "not protected: the backups are not sealed", STOPPED)
    problems, hints = [], []
    if last.seconds > STALE_SECONDS or state["problem"]:
        cause = state["problem"] or f"it last ran {age(last.seconds)} ago"
        problems.append(f"the sealing has stopped: {cause}")
        hints.append(STOPPED)
    if unseen := [each["at"] for each in state["vanished"] if not each["seen"]]:
        problems.append(f"backups or WAL have vanished, first before {_time(min(unseen))}")
        hints += [BREAK_IN, AS_OF, RELEASE]
    if problems:
        return CheckResult("failed", "; ".join(problems), " ".join(hints))
    since = state["since"]
    evidence = f"sealed back to {_time(since)}" if since else "no full backup is sealed yet"
    if state["vanished"]:
        deletions = count(len(state["vanished"]), "deletion")
        return CheckResult("warning", f"{evidence}, and keeps the files of {deletions}", RELEASE)
    host = next((each.name for each in cluster.backup_hosts if each.is_postgres), "")
    if host and not protection.buckets(cluster):
        evidence += f", but root on the database host {host} can destroy the backups"
        return CheckResult("warning", evidence, ADD_ONE)
    if not since:
        return CheckResult("warning", evidence, f"Run `{_full_backup(name)}`.")
    return CheckResult("ok", evidence)


def _of_bucket(
    name: str, bucket: Protection | None, since: int | None, is_rotated: bool
) -> CheckResult:
    if bucket is None:
        return CheckResult("warning", "could not read the bucket", 'Fix the check "backup" first.')
    if bucket.flaw:
        accept = f'To accept the risk, add "{name}" to pgbackrest_unprotected.'
        hint = f"{bucket_protection.MANUAL} {accept}"
        return CheckResult("failed", f"not protected: {bucket.flaw}", hint)
    scope = " with the present passphrase" if is_rotated else ""
    if not since:
        hint = f"{ROTATING if is_rotated else ''}{BREAK_IN} {AS_OF}"
        return CheckResult("failed", f"the bucket has no full backup{scope}", hint)
    if bucket.doubt:
        evidence = f"could not test the protection: {bucket.doubt}"
        return CheckResult("warning", evidence, bucket_protection.MANUAL)
    if labels := bucket.deleted:
        evidence = f"{count(len(labels), 'backup')} deleted early, the last one {labels[-1]}"
        return CheckResult("warning", evidence, f"{BREAK_IN} {AS_OF}")
    evidence = f"backups{scope} are protected back to {_time(since)} by versions"
    unknown = " (could not look for deleted ones)" if labels is None else ""
    return CheckResult("ok", f"{evidence}, and {bucket.expiry}{unknown}")


def _full_backup(name: str) -> str:
    return f"{command('backup')} full" + ("" if name == MAIN else f" --repository {name}")


def _oldest_backup(info: Repository | None, number: int) -> int | None:
    backups = [each for each in info["backups"] if each["repository"] == number] if info else []
    return min((each["stopped"] for each in backups if each["type"] == "full"), default=None)


def _time(seconds: int) -> str:
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S} UTC"
