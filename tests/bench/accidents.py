"""Compare the search for accidents with fetching the same WAL and running `pg_waldump --quiet`.

A server of its own on the repository host writes the WAL, into an encrypted repository.
"""

import json
import statistics
from dataclasses import dataclass

from pgha.facts.catalog import CatalogRows
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed

HOST, ROUNDS, SEGMENTS_PER_GB = "pgbackrest", 3, 64
PGBACKREST = ["pgbackrest", "--stanza=bench"]
START = """
printf '%s\\n' [global] repo1-path=$PWD/repo repo1-cipher-type=aes-256-cbc repo1-cipher-pass=bench \
    compress-type=zst log-level-file=off [bench] pg1-path=$PWD/data pg1-socket-path=$PWD >conf
initdb -N -D data >/dev/null 2>&1
pg_ctl -s -D data -l log start -o "-F -h '' -k $PWD -B 512MB -c synchronous_commit=off \
    -c archive_mode=on -c archive_command='pgbackrest --stanza=bench archive-push %p'"
pgbackrest --stanza=bench stanza-create && pgbench -qi -s 20 2>/dev/null
"""
# The transaction of pgbench, without its round trips.
TRANSACTIONS = """
DO $$DECLARE account int; BEGIN FOR i IN 1..20000 LOOP
    account := 1 + floor(random() * {accounts});
    UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = account;
    UPDATE pgbench_tellers SET tbalance = tbalance + 1 WHERE tid = 1 + i % 200;
    UPDATE pgbench_branches SET bbalance = bbalance + 1 WHERE bid = 1 + i % 20;
    INSERT INTO pgbench_history VALUES (1, 1, account, 1, now());
    COMMIT;
END LOOP; END$$;
"""
# Prints the seconds, the CPU seconds, and the MB of the largest process.
MEASURE = """python3 -c 'import resource, subprocess, sys, time
start = time.monotonic()
subprocess.run(sys.argv[1:], check=True, stdout=open("../output", "w"))
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(time.monotonic() - start, used.ru_utime + used.ru_stime, used.ru_maxrss / 1024)'"""
BY_HAND = (
    "sh -ec 'for name; do pgbackrest --stanza=bench archive-get $name $PWD/$name;"
    " pg_waldump --quiet $name; rm $name; done' sh"
)


@dataclass(frozen=True)
class Load:
    name: str
    statements: str
    gigabytes: tuple[int, ...]

    def run(self, script: str, stdin: str = "") -> str:
        start = (
            f"set -e; mkdir -p /var/tmp/{self.name}/wal; cd /var/tmp/{self.name};"
            " export PGHOST=$PWD PGBACKREST_CONFIG=$PWD/conf"
            " PATH=$(echo /usr/lib/postgresql/*/bin):$PATH"
        )
        return bed.on(HOST, f"{start}\n{script}", True, stdin, "postgres", deadlines.DEPLOY)

    def sql(self, script: str) -> str:
        return self.run("psql -XAtq -v ON_ERROR_STOP=1", script)


LOADS = (
    Load("page-images", "CHECKPOINT;" + TRANSACTIONS.format(accounts=2_000_000), (1, 10)),
    Load("small-records", TRANSACTIONS.format(accounts=10_000), (1,)),
)


def write_wal(load: Load) -> None:
    load.run(START)
    start = load.sql("SELECT pg_current_wal_lsn()")
    written = f"SELECT pg_current_wal_lsn() - '{start}'"
    while int(load.sql(load.statements + written)) < max(load.gigabytes) << 30:
        pass
    load.sql(f"DELETE FROM pgbench_tellers;\n\\o catalog\n{CatalogRows.query}")
    load.run("pg_ctl -s -t 600 -D data stop")


def measure(load: Load, gigabytes: int) -> str:
    """Return a row of the table."""
    version = int(load.run("cat data/PG_VERSION"))
    bed.docker("cp", f"{bed.ROOT}/agents/accidents", f"{bed.container(HOST)}:/var/tmp")
    archived = load.run("find repo -name '*.zst' -printf '%.24f\\n' | sort").split()
    names = archived[-gigabytes * SEGMENTS_PER_GB :]
    request = json.dumps({
        "pgbackrest": PGBACKREST, "archive": f"archive/bench/{version}-1",
        "pg_waldump": "pg_waldump", "version": version, "segments": names,
        "since": 0, "until": 1e12, "pg_control": load.run("base64 data/global/pg_control"),
        "catalog": [*map(json.loads, load.run("cat catalog").split("\n"))],
    })  # fmt: skip
    rounds = []
    for _ in range(ROUNDS):
        by_hand = load.run(f"cd wal; {MEASURE} {BY_HAND} {' '.join(names)}")
        search = load.run(f"cd wal; PYTHONPATH=/var/tmp {MEASURE} python3 -m accidents", request)
        (found,) = json.loads(load.run("tail -n 1 output"))["accidents"]
        assert (found["name"], found["rows"]) == (["public", "pgbench_tellers"], 200)
        rounds.append([*map(float, f"{by_hand} {search}".split())])
    medians = [statistics.median(column) for column in zip(*rounds, strict=True)]
    base, base_cpu, _base_memory, seconds, cpu, memory = medians
    return (
        f"| {load.name} | {gigabytes} GB | {base:.1f} s | {seconds:.1f} s | {seconds / base:.2f}"
        f" | {cpu / base_cpu:.2f} | {memory:.0f} MB |"
    )


if __name__ == "__main__":
    states.enter(states.DEPLOYED)
    bed.docker("stop", *(bed.container(name) for name in bed.HOSTS if name != HOST))
    print("| Load | WAL | By hand | Search | Ratio | Ratio of CPU time | Memory |")
    for each in LOADS:
        write_wal(each)
        for size in each.gigabytes:
            print(measure(each, size), flush=True)
    bed.testbed("down")
