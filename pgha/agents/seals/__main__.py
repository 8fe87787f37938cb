"""Protect backups and WAL from the account postgres. See "Sealed backups" in docs/backups.md."""

import argparse
import json
import os
import pwd
import shutil
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from . import SETTINGS, quarantine, repair, sealing, status, store, views
from .store import PRESENT, VANISHED, VIEWS, Problem, Repository


def run(repositories: list[Repository], may_create: bool = False) -> None:
    result = status.Status(at=int(time.time()), repositories={})
    for each in repositories:
        try:
            with store.entered(each, may_create) as top:
                problems = _seal(each, top)
                views.serve_requests(each.number)
                protection = status.of_store(each.directory, problems)
        except (Problem, OSError) as error:
            protection = status.Protection(
                directory=each.directory, problem=str(error), since=None, vanished=[]
            )
        if protection["problem"]:
            print(f"repository {each.name}: {protection['problem']}", file=sys.stderr)
        result["repositories"][each.name] = protection
    status.write(result)


def _seal(repository: Repository, top: int) -> list[str]:
    if quarantine.has_begun(top):
        return [f"{repository.directory} belongs to root, as after `pgha quarantine`"]
    one_pass = sealing.Pass(repository)
    problems = one_pass.run(top)
    quarantine.fill_reserve(one_pass.blocks)
    return problems


def stop(repository: Repository) -> None:
    """Remove the seals of a repository that is no longer used, unless they are the only copy."""
    with suppress(Problem, FileNotFoundError), store.entered(repository) as top:
        if sealing.Pass(repository).run(top) or store.batches(VANISHED):
            print(f"{repository.directory}/{store.NAME} stays: it may have the only copy of files")
            return
        for path in sorted(Path().iterdir(), key=lambda path: path == PRESENT):
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        os.rmdir(store.NAME, dir_fd=top)


def for_each(repositories: list[Repository], action: Callable[[Repository], None]) -> None:
    """Report the repositories that cannot be used, and continue. Raises Problem if none can."""
    is_any_usable = False
    for each in repositories:
        try:
            action(each)
            is_any_usable = True
        except (Problem, OSError) as error:
            print(f"repository {each.name}: {error}", file=sys.stderr)
    if not is_any_usable:
        raise Problem("no repository can be used: repair one, and run this again")


def build_view(repository: Repository, at: int) -> None:
    with store.entered(repository) as top:
        _seal(repository, top)
        print(f"{repository.directory}/{store.NAME}/{views.build(at)}")
        status.mark_seen()


def list_vanished(repository: Repository) -> None:
    with store.entered(repository):
        for batch in store.batches(VANISHED):
            paths, at = sorted(store.files(batch)), store.time_of(batch)
            mib = sum((batch / path).stat().st_size for path in paths) / 2**20
            print(
                f"{at}  {repository.name}: {len(paths)} files, {mib:.0f} MiB, vanished before"
                f" {_date(at)}, kept until {_date(at + repository.retention_seconds)}",
                f"in {repository.directory}/{store.NAME}/{batch}",
                *(ascii(str(path)) for path in sorted({*paths[:1], *paths[-1:]})),
                sep="\n    ",
            )
        if not store.batches(VANISHED):
            print(f"Nothing has vanished from {repository.name}.")


def release(repositories: list[Repository], ids: list[int]) -> None:
    unknown = {*ids}

    def release_in(repository: Repository) -> None:
        with store.entered(repository):
            for batch in store.batches(VANISHED):
                if store.time_of(batch) in ids:
                    for folder in (*store.batches(VIEWS), batch):  # views have links, too
                        shutil.rmtree(folder)
                    unknown.discard(store.time_of(batch))

    for_each(repositories, release_in)
    if unknown:
        raise Problem(f"nothing with the ID {min(unknown)} has vanished: see `pgha-seals list`")


def _date(at: int) -> str:
    return time.strftime("%F %T %Z", time.localtime(at))


def _read_settings() -> list[Repository]:
    account = pwd.getpwnam("postgres")
    settings = json.loads(Path(SETTINGS).read_text(encoding="utf-8"))
    return [Repository(**each, uid=account.pw_uid, gid=account.pw_gid) for each in settings]


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("pgha-seals", description=__doc__)
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    actions.add_parser("list", help="show what has vanished from the repositories, and is kept")
    releasing = actions.add_parser("release", help="delete that permanently, and free its space")
    releasing.add_argument("ids", metavar="ID", type=int, nargs="+")
    actions.add_parser("repair", help="correct owners and modes, and keep the seals")
    # The other actions are for the timer and for pgha.
    actions.add_parser("run")
    actions.add_parser("start")
    actions.add_parser("quarantine")
    actions.add_parser("stop").add_argument("directory", nargs="?")
    viewing = actions.add_parser("as-of")
    viewing.add_argument("number", type=int)
    viewing.add_argument("time", type=int)
    return parser.parse_args()


def main() -> None:
    arguments = _parse_arguments()
    if os.geteuid() != 0:
        raise Problem("only root can run this: use sudo")
    os.umask(0o022)
    repositories = _read_settings()
    match arguments.action:
        case "start":
            run(repositories, may_create=True)
        case "stop":
            for each in repositories:
                if arguments.directory in (None, each.directory):
                    stop(each)
        case "list":
            run(repositories)
            for_each(repositories, list_vanished)
        case "release":
            release(repositories, arguments.ids)
            run(repositories)
        case "repair":
            for_each(repositories, repair.give_back)
            run(repositories)
        case "as-of":
            numbered = {each.number: each for each in repositories}
            build_view(numbered[arguments.number], arguments.time)
        case "quarantine":
            for_each(repositories, quarantine.begin)
        case "run":
            run(repositories)


if __name__ == "__main__":
    try:
        main()
    except (Problem, OSError) as error:
        sys.exit(f"pgha-seals: {error}")
