"""Repair a stanza that an intruder has deleted, so that it accepts the restored database.

`stanza-create` cannot do that. It refuses a path with any file left, and some stores go on listing
the directories of deleted files.
"""

import shlex

from pyinfra import host
from pyinfra.api import QuoteString, StringCommand

from pgha.facts.archive import pgbackrest
from pgha.facts.restorable import StanzaIsDamaged
from pgha.model.cluster import Node
from pgha.model.secrets import Secrets
from pgha.model.settings.stores import Bucket
from pgha.operations import Commands, operation, packages
from pgha.operations.packages import footprint
from pgha.operations.pgbackrest import rclone, repositories
from pgha.operations.procedures.restore.plan import RestorePlan
from pgha.operations.util import files
from pgha.operations.util.reading import read


def repair(node: Node, secrets: Secrets, plan: RestorePlan) -> None:
    if not read(StanzaIsDamaged, stanza=node.cluster.stanza, repository=plan.repository):
        return
    if plan.view:
        name = node.cluster.pgbackrest.sealed[plan.repository].name
        copy_info(node=node, plan=plan, folder=secrets.folder(name))
    else:
        fact, arguments = packages.request(node)
        missing = [] if "rclone" in read(fact, **arguments) else ["rclone"]
        footprint.note(node=node, names=packages.needed(node), missing=missing)
        packages.install(node=node, names=["rclone"])
        put_back_info(node=node, secrets=secrets, plan=plan)


@operation("Copy archive.info and backup.info from the seals")
def copy_info(node: Node, plan: RestorePlan, folder: str = "") -> Commands:
    """Copy their earlier versions into a directory. The next backup unlists deleted backups."""
    stanza, directory = node.cluster.stanza, node.cluster.pgbackrest.sealed[plan.repository].path
    view, directory = plan.view + folder, directory + folder
    script = (
        f"for file in archive/{stanza}/archive.info backup/{stanza}/backup.info; do"
        f' for copy in "" .copy; do install -D -m 640 {view}/$file {directory}/$file$copy'
        " || exit 1; done; done"
    )
    yield StringCommand("cd / && runuser -u postgres -- sh -c", QuoteString(script))


@operation("Put back archive.info and backup.info")
def put_back_info(node: Node, secrets: Secrets, plan: RestorePlan) -> Commands:
    """Make their earlier versions the present ones. The next backup unlists deleted backups."""
    stanza, bucket = node.cluster.stanza, repositories.by_number(node.cluster)[plan.repository]
    name = bucket.name
    if not isinstance(bucket, Bucket):
        host.noop("this repository has no versions")
        return
    yield from files.write([rclone.config(bucket, secrets, name)])
    # The files stay encrypted. With a pipe, a failed read would write an empty one.
    get = f"{pgbackrest(plan.repository, past=plan.past)} {stanza} --raw repo-get"
    put = f"{rclone.command(bucket)} rcat {shlex.quote(rclone.path(bucket) + secrets.folder(name))}"
    yield StringCommand(
        f"cd / && copy=$(mktemp) && trap 'rm -f \"$copy\" {rclone.CONFIG}' EXIT &&"
        f" for file in archive/{stanza}/archive.info backup/{stanza}/backup.info; do"
        f' {get} "$file" >"$copy" && {put}/"$file" <"$copy" && {put}/"$file.copy" <"$copy"'
        " || exit 1; done"
    )
