"""Measure what pg_stat_statements, I/O timing and the slow log cost pgbench.

    python -m tests.bench.statements [ROUNDS]

Two plain servers, one with these defaults, run on the repository host of a deployed testbed. They
share one core at the same time, so other load on the machine hits both. They run alone, and
then with two replicas each, as in a cluster. Nothing waits for a disk.
"""

import statistics
import sys
from math import exp, log, sqrt

from tests.testbed import control
from tests.testbed.hosts import selected

PARAMETERS = (
    "log_min_duration_statement", "log_parameter_max_length", "track_io_timing",
    "pg_stat_statements.track_utility",
)  # fmt: skip
# The ports are 5440 without the defaults, and 5441 with them. Each run prints its port, its
# transactions, their rate, and the CPU time of the server's ended sessions before and after it.
SCRIPT = r"""set -e; PATH={bin}:$PATH; cd "$(mktemp -d)"; export PGHOST=$PWD
trap 'for data in */; do pg_ctl -s -D $data -m immediate stop; done; rm -r "$PGHOST"' EXIT
start() {{
    initdb --no-sync -A trust $1 >/dev/null
    pg_ctl -s -D $1 -l $1.log -o "-p $1 -k $PWD -h '' -F -c autovacuum=off $2" start
    pgbench -p $1 -iq 2>/dev/null
    for replica in $(seq {replicas}); do
        pg_basebackup -p $1 -D $1$replica -NR -c fast
        pg_ctl -s -D $1$replica -l $1.log -o "-p $1$replica -k $PWD -h '' -F $2" start
        psql -Xqp $1 -c "ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'"
    done
    pg_ctl -s -D $1 reload
}}
ticks() {{ psql -XAtqp $1 -c ''; awk '{{print $16+$17}}' /proc/$(head -1 $1/postmaster.pid)/stat; }}
taskset -cp 0 $$ >/dev/null; start 5440; start 5441 "{options}"
for ports in {ports}; do for port in $ports; do
    echo $port $(ticks $port) $(pgbench -n -p $port -T 5 |
        sed -nE 's/^(tps =|.*actually processed:) ([0-9.]+).*/\2/p') $(ticks $port) &
done; wait; done
"""


def change(pairs: list[tuple[float, float]]) -> str:
    """Return the geometric mean of the ratios, with its 95 % confidence interval."""
    ratios = [log(new / old) for old, new in pairs]
    error = 1.96 * statistics.stdev(ratios) / sqrt(len(ratios))
    return f"{exp(statistics.mean(ratios)) - 1:+.1%} ± {error:.1%}"


def measure(testbed: str, replicas: int, rounds: int) -> str:
    defaults = control.testbed_cluster(testbed).postgresql.parameters
    options = [f"-c {name}={defaults[name]}" for name in PARAMETERS]
    script = SCRIPT.format(
        bin=control.testbed_platform(testbed).postgresql_bin, replicas=replicas,
        options=" ".join([*options, "-c shared_preload_libraries=pg_stat_statements"]),
        ports="'5440 5441' '5441 5440' " * (rounds // 2),
    )  # fmt: skip
    output = control.DockerControl(testbed).shell(
        "pgbackrest", 'runuser -u postgres -- bash -c "$(cat)"', script, 120 + 10 * rounds
    )
    runs: dict[float, list[tuple[float, float]]] = {5440: [], 5441: []}
    for line in output.splitlines():
        port, before, transactions, rate, after = map(float, line.split())
        runs[port].append((rate, (after - before) / transactions))
    pairs = [*zip(runs[5440], runs[5441], strict=True)]
    rates, cpu = ([(old[index], new[index]) for old, new in pairs] for index in (0, 1))
    return f"{replicas} replicas: throughput {change(rates)}, CPU per transaction {change(cpu)}"


if __name__ == "__main__":
    for count in (0, 2):
        print(measure(selected()[0], count, int(sys.argv[1]) if sys.argv[1:] else 24), flush=True)
