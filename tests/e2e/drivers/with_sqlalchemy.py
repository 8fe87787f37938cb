from application import CA_FILE, HOST, NAME, PASSWORD, PORT, SITES, TRANSACTION, run
from sqlalchemy import URL, create_engine, exc, text

engine = create_engine(
    URL.create("postgresql+psycopg", "app", PASSWORD, HOST, PORT, NAME),
    connect_args={"sslmode": "verify-full", "sslrootcert": CA_FILE, **SITES},
    pool_pre_ping=True,  # replaces connections that a switchover has ended
)


def work() -> None:
    with engine.connect() as connection:
        for number in range(8):  # psycopg prepares a statement that was executed five times
            query = text("SELECT CAST(:number AS int) + 1")
            assert connection.scalar(query, {"number": number}) == number + 1
    with engine.begin() as connection:
        connection.execute(text(TRANSACTION))
    try:
        with engine.connect() as connection:
            connection.execute(text("SELECT 1 / 0"))
    except exc.DataError:
        return
    raise AssertionError("the query did not fail")


run(work, lambda: None, exc.DBAPIError)
