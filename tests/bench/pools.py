"""What the reset after each pooled transaction costs: `make bench-pools`.

Both HAProxy hosts serve pgbench at the same time, one with and one without it. Then they swap.
"""

import re
from concurrent.futures import ThreadPoolExecutor

from pgha.model.postgres.pools import CONFIG
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed

# Scripts for sed.
AS_DEPLOYED, NO_RESET = "", "/^server_reset_query_always/d"
WORKLOADS = ("-S", "-S -M prepared", "-b tpcb-like", "-b tpcb-like -M prepared")
SECONDS = 10
LOGIN = "read -r PGPASSWORD; export PGPASSWORD PGUSER=app PGDATABASE=app"


def pgbench(proxy: str, options: str) -> str:
    command = f"{LOGIN}; pgbench -h {bed.HOSTS[proxy].address} {options}"
    return bed.on("pgbackrest", command, stdin=bed.secrets()["app"], timeout=deadlines.INSTALL)


def rate(proxy: str, script: str, workload: str) -> float:
    restart = "systemctl restart pgbouncer"
    bed.on(proxy, f"sed -i.deployed '{script}' {CONFIG} && {restart}")
    try:
        output = pgbench(proxy, f"-p {bed.POOLED} -n {workload} -c 8 -T {SECONDS}")
    finally:
        bed.on(proxy, f"mv {CONFIG}.deployed {CONFIG} && {restart}")
    return float(re.findall(r"tps = (\S+)", output)[0])


def main() -> None:
    proxies = bed.TARGET.names("haproxy")
    pgbench(proxies[0], f"-p {bed.RW} -i -s 16")
    for workload in WORKLOADS:
        with ThreadPoolExecutor() as pool:
            runs = [
                [*pool.map(rate, order, (AS_DEPLOYED, NO_RESET), (workload, workload))]
                for order in (proxies, proxies[::-1])
            ]
        reset, plain = map(sum, zip(*runs, strict=True))
        print(f"{workload}: {reset / plain:.0%} of {plain / 2:.0f} per second without the reset")


if __name__ == "__main__":
    states.enter(states.DEPLOYED)
    main()
    bed.testbed("down")
