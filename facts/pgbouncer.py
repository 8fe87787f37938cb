"""What the last deploy has configured for PgBouncer."""

import re

from pyinfra.api import StringCommand
from typing_extensions import override

from facts import Fact
from facts.as_owner import AS_OWNER
from pgha.postgres.pools import CONFIG


class PoolLimit(Fact[int]):
    """Return how many connections a database without its own limit gets, or 0 on a new host."""

    default = int

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            f"{AS_OWNER}as_owner grep -so 'max_db_connections=[0-9]*' {CONFIG} || true"
        )

    @override
    def process(self, output: list[str]) -> int:
        return max(map(int, re.findall(r"connections=(\d+)", " ".join(output))), default=0)
