"""What holds for `pgha psql --at` and `pgha try` with any repository."""

from pathlib import Path

from tests.e2e.support import testbed as bed


def require_confinement(pgha, primary: str, folder: Path) -> None:
    """Each way from a database to production works there, and fails in the copy."""
    bed.sql(primary, "\\c app\nCREATE EXTENSION IF NOT EXISTS dblink")
    port = f"</dev/tcp/{bed.HOSTS[primary].address}/5432"
    ways = [
        "SELECT dblink_connect('host=/var/run/postgresql user=postgres dbname=app')",
        f"COPY (SELECT) TO PROGRAM 'bash -c \"cat; : {port}\"'",
        "COPY (SELECT) TO '/var/lib/postgresql/from-a-query'",
        "SELECT pg_read_file('/etc/pgha/ca.crt')",
    ]
    bed.sql(primary, "\\c app\n" + ";".join(ways))
    options = [
        f"-c{each}" for each in (*ways, "SELECT 'archive ' || current_setting('archive_mode')")
    ]
    output = pgha("psql", "--at", "latest", "app", *options)
    assert (output.count("ERROR:"), "archive off" in output) == (len(ways), True)
    (folder / "new.sql").write_text("CREATE TABLE größe (id int);\r\n", "utf-8-sig")
    assert pgha("try", str(folder / "new.sql")).endswith("no table would be blocked\n")
    assert bed.sql(primary, "\\c app\nSELECT count(*) FROM pg_class WHERE relname ^@ 'gr'") == "0"
