"""What it costs to keep pooled connections clean: `make bench-pools`.

Both HAProxy hosts serve `pgbench -S` at the same time, one with each configuration. Then they swap.
"""

import re
from concurrent.futures import ThreadPoolExecutor

from pgha.postgres.pools import CONFIG
from tests.e2e.support import deadlines, states
from tests.e2e.support import testbed as bed

# Scripts for sed, and the seconds of a run. The first has to outlast the lifetime of connections.
OF_VERSION_0_3 = "/^server_check_query/d; /^server_lifetime/d"
VARIANTS = {
    "as deployed": ("", 90),
    "DISCARD ALL after each transaction": ("$a server_reset_query_always = 1", 10),
}
LOGIN = "read -r PGPASSWORD; export PGPASSWORD PGUSER=app PGDATABASE=app"


def pgbench(proxy: str, options: str) -> str:
    command = f"{LOGIN}; pgbench -h {bed.HOSTS[proxy].address} {options}"
    return bed.on("pgbackrest", command, stdin=bed.secrets()["app"], timeout=deadlines.INSTALL)


def rate(proxy: str, script: str, seconds: int) -> float:
    restart = "systemctl restart pgbouncer"
    bed.on(proxy, f"sed -i.deployed '{script}' {CONFIG} && {restart}")
    try:
        output = pgbench(proxy, f"-p {bed.POOLED} -nS -c 8 -T {seconds}")
    finally:
        bed.on(proxy, f"mv {CONFIG}.deployed {CONFIG} && {restart}")
    return float(re.findall(r"tps = (\S+)", output)[0])


def main() -> None:
    proxies = bed.TARGET.names("haproxy")
    pgbench(proxies[0], f"-p {bed.RW} -i")
    for name, (script, seconds) in VARIANTS.items():
        with ThreadPoolExecutor() as pool:
            runs = [
                [*pool.map(rate, order, (script, OF_VERSION_0_3), (seconds, seconds))]
                for order in (proxies, proxies[::-1])
            ]
        new, old = map(sum, zip(*runs, strict=True))
        print(
            f"{name}: {new / old:.1%} of the throughput of version 0.3 ({old / 2:.0f} per second)"
        )


if __name__ == "__main__":
    states.enter(states.DEPLOYED)
    main()
    bed.testbed("down")
