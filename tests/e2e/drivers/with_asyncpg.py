import asyncio
import ssl

import asyncpg
from application import CA_FILE, HOST, NAME, PASSWORD, PORT, SITES, TRANSACTION, run

loop = asyncio.new_event_loop()
connection: asyncpg.Connection


async def connect() -> None:
    global connection
    connection = await asyncpg.connect(
        host=HOST.split(","), port=PORT, database=NAME, user="app", password=PASSWORD,
        ssl=ssl.create_default_context(cafile=CA_FILE), timeout=45, command_timeout=120,
        target_session_attrs=SITES.get("target_session_attrs"), statement_cache_size=0,
    )  # fmt: skip


async def work() -> None:
    for number in range(3):
        assert await connection.fetchval("SELECT $1::int + 1", number) == number + 1
    async with connection.transaction():
        await connection.execute(TRANSACTION)
    try:
        await connection.execute("SELECT 1 / 0")
    except asyncpg.DivisionByZeroError:
        return
    raise AssertionError("the query did not fail")


# asyncpg's errors have no common class for lost connections.
run(lambda: loop.run_until_complete(work()), lambda: loop.run_until_complete(connect()), Exception)
