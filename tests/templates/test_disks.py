"""The metrics of pgha-disks, from what df prints."""

import subprocess

from pgha.operations.util import files

DF = r"""Filesystem 1024-blocks Used Available Capacity Mounted on
/dev/vdb 1100 750 250 75% /data
/dev/vdb 1100 751 249 76% /data
nas:/my share 10000000001 10000000001 0 100% /mnt/5% "a\b"
bucket 0 0 0 - /mnt/bucket
Filesystem Inodes IUsed IFree IUse% Mounted on
/dev/vdb 100 10 90 10% /data
nas:/my share 0 0 0 - /mnt/5% "a\b"
end
"""


def test_each_disk_is_listed_once_with_what_is_free(tmp_path) -> None:
    metrics = tmp_path / "disks.prom"
    script = files.render("monitoring/pgha-disks.j2", command="cat", metrics=metrics, backlog="")
    subprocess.run(["sh", "-c", f"sleep() {{ exit; }}\n{script}"], input=DF, text=True, check=True)
    assert sorted(metrics.read_text().splitlines()) == [
        'pgha_disk_free_bytes{mountpoint="/data"} 254976',
        r'pgha_disk_free_bytes{mountpoint="/mnt/5% \"a\\b\""} 0',
        'pgha_disk_free_ratio{mountpoint="/data",of="inodes"} 0.9',
        'pgha_disk_free_ratio{mountpoint="/data",of="space"} 0.249',
        r'pgha_disk_free_ratio{mountpoint="/mnt/5% \"a\\b\"",of="space"} 0',
        'pgha_disk_in_use{mountpoint="/data"} 1',
        r'pgha_disk_in_use{mountpoint="/mnt/5% \"a\\b\""} 1',
        'pgha_disk_used_bytes{mountpoint="/data"} 769024',
        r'pgha_disk_used_bytes{mountpoint="/mnt/5% \"a\\b\""} 10240000001024',
    ]
