"""Move repository 1 from its directory to the bucket, with all its backups and WAL."""

from pyinfra import host
from pyinfra.api import StringCommand

from pgha.facts.bucket import ConfiguredBuckets
from pgha.model.cluster import Node
from pgha.model.secrets import Secrets, passphrase_folder
from pgha.model.settings.repositories import MAIN
from pgha.operations import Commands, operation, run
from pgha.operations.pgbackrest import hosts, passphrases, rclone, repositories, seals
from pgha.operations.pgbackrest.repositories import private
from pgha.operations.util import files, units
from pgha.operations.util.errors import readable
from pgha.operations.util.files import File
from pgha.operations.util.reading import read
from pgha.operations.util.screen import say

UNIT, SCRIPT = "pgha-move-backups", "/usr/local/sbin/pgha-move-backups"
NEXT_CONFIG = "/etc/pgha/pgbackrest-next.conf"  # exists until the move is complete
CONFIGS = [hosts.CONFIG, NEXT_CONFIG]


@operation("Move the backups to the bucket")
def to_bucket(node: Node, secrets: Secrets) -> Commands:
    """Copy the repository while archiving continues, then switch pgBackRest to the copy."""
    cluster, bucket = node.cluster, node.cluster.pgbackrest.bucket
    service = repositories.service_path(cluster.pgbackrest.all_repositories[0])
    used = readable(read(ConfiguredBuckets, configs=CONFIGS), hosts.CONFIG)
    has_directory = used.get(hosts.CONFIG) == "" and files.read([], also=[service])["paths"]
    if not (bucket and (has_directory or NEXT_CONFIG in used)) or run.options().new_repository:
        host.noop("there are no backups to move")
        return
    script = files.render(
        "pgbackrest/pgha-move-backups.j2", cluster=cluster, config=hosts.CONFIG, service=service,
        next_config=NEXT_CONFIG, rclone=rclone.command(bucket), rclone_config=rclone.CONFIG,
        target=rclone.path(bucket), listing_test=repositories.listing_test(cluster, NEXT_CONFIG),
        stop_sealing=seals.STOP, switch=passphrases.SWITCH,
        folders=[f"{passphrase_folder(number)}/" for number in secrets.passphrases(MAIN)],
    )  # fmt: skip
    yield from files.write([
        *hosts.key_files(cluster, secrets),
        rclone.config(bucket, secrets, MAIN),
        private(NEXT_CONFIG, hosts.repository_config(node, secrets)),
        File(SCRIPT, script, mode="755"),
    ])  # fmt: skip
    say(f"copying the backups to {bucket.url}; watch `journalctl -fu {UNIT}` on {node.name}")
    start = StringCommand(
        f"systemctl -q is-active {UNIT} || {{ systemctl reset-failed {UNIT} 2>/dev/null;"
        f" systemd-run --quiet --no-block --unit {UNIT} {SCRIPT}; }}"
    )
    yield from units.run(UNIT, start)
    say(f"{cluster.pgbackrest.repository_path}/moved-* has the old files, until you delete it")
