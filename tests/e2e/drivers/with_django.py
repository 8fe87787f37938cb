import django
from application import CA_FILE, HOST, NAME, PASSWORD, PORT, SITES, TRANSACTION, run
from django.conf import settings
from django.db import DataError, close_old_connections, connection, transaction
from django.db.utils import Error

settings.configure(
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.postgresql",
            "HOST": HOST, "PORT": PORT, "NAME": NAME, "USER": "app", "PASSWORD": PASSWORD,
            "OPTIONS": {
                "sslmode": "verify-full", "sslrootcert": CA_FILE, "server_side_binding": True,
                **SITES,
            },
            "CONN_MAX_AGE": None,  # keeps connections between requests
            "CONN_HEALTH_CHECKS": True,  # replaces those that a switchover has ended
            "DISABLE_SERVER_SIDE_CURSORS": True,  # needed for pools in transaction mode
        }
    }
)  # fmt: skip
django.setup()


def work() -> None:
    close_old_connections()  # as at the start of each request
    with connection.cursor() as cursor:
        for number in range(8):
            cursor.execute("SELECT %s::int + 1", [number])
            assert cursor.fetchone() == (number + 1,)
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(TRANSACTION)
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT 1 / 0")
    except DataError:
        return
    raise AssertionError("the query did not fail")


run(work, lambda: None, Error)
