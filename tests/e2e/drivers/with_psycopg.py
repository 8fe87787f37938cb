import psycopg
from application import CA_FILE, HOST, NAME, PASSWORD, PORT, SITES, TRANSACTION, run

connection: psycopg.Connection


def connect() -> None:
    global connection
    connection = psycopg.connect(
        host=HOST, port=PORT, dbname=NAME, user="app", password=PASSWORD,
        sslmode="verify-full", sslrootcert=CA_FILE, autocommit=True,
        keepalives_idle=10, keepalives_interval=5, tcp_user_timeout=30000, **SITES,
    )  # fmt: skip


def work() -> None:
    for number in range(3):
        row = connection.execute("SELECT %s::int + 1", [number], prepare=True).fetchone()
        assert row == (number + 1,)
    with connection.transaction():
        connection.execute(TRANSACTION)
    try:
        connection.execute("SELECT 1 / 0")
    except psycopg.errors.DivisionByZero:
        return
    raise AssertionError("the query did not fail")


run(work, connect, psycopg.Error)
