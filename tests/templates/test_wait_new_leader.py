"""pgha-wait-new-leader delays only the shutdown of a host, and only until there is a new leader."""

import subprocess
from pathlib import Path

import pytest

from pgha.operations.util import files

# Prints the next line of `leaders` for each query, and then repeats the last line.
ETCDCTL = """#!/bin/sh
echo "$*" >>queries
[ ! -e unreachable ] || exit 1
sed -n "$(wc -l <queries)p;\\$p" leaders | head -n 1
"""


def count_queries(folder: Path, system_state: str, *leaders: str) -> int:
    """Run the script, and return how often it has queried etcd."""
    for name, text in {
        "systemctl": f"#!/bin/sh\necho {system_state}\n",
        "etcdctl": ETCDCTL,
        "sleep": "#!/bin/sh\n",
        "date": "#!/bin/sh\necho x >>seconds\nwc -l <seconds\n",  # a second passes per query
    }.items():
        (folder / name).write_text(text)
        (folder / name).chmod(0o755)
    (folder / "queries").touch()
    (folder / "leaders").write_text("".join(f"{leader}\n" for leader in leaders))
    script = files.render(
        "patroni/pgha-wait-new-leader.j2", etcdctl="etcdctl", key="/service/pgha/leader"
    )
    result = subprocess.run(
        ["/bin/sh", "-c", script], cwd=folder, env={"PATH": f"{folder}:/usr/bin:/bin"}, timeout=60
    )
    assert result.returncode == 0
    queries = (folder / "queries").read_text().splitlines()
    assert all(query.endswith("get --print-value-only /service/pgha/leader") for query in queries)
    return len(queries)


@pytest.mark.parametrize("system_state", ["running", "degraded"])
def test_a_restart_of_patroni_is_not_delayed(tmp_path: Path, system_state: str) -> None:
    assert count_queries(tmp_path, system_state, "") == 0


def test_the_shutdown_of_the_primary_waits_for_the_next_leader(tmp_path: Path) -> None:
    assert count_queries(tmp_path, "stopping", "", "", "node2") == 3


def test_the_shutdown_of_a_replica_is_not_delayed(tmp_path: Path) -> None:
    assert count_queries(tmp_path, "stopping", "node1") == 1


def test_without_another_leader_the_wait_ends(tmp_path: Path) -> None:
    assert count_queries(tmp_path, "stopping", "") == 7


def test_without_etcd_the_wait_ends_at_once(tmp_path: Path) -> None:
    (tmp_path / "unreachable").touch()
    assert count_queries(tmp_path, "stopping", "") == 1
