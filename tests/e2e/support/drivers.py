"""Applications with real drivers, on the host outside the cluster."""

import os
import subprocess
from typing import IO

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed

FOLDER = "/srv/drivers"
PACKAGES = (
    "python3-psycopg python3-asyncpg python3-sqlalchemy python3-django node-pg"
    " libpostgresql-jdbc-java default-jdk-headless"
)
COMMANDS = {
    "psycopg": "python3 with_psycopg.py",
    "asyncpg": "python3 with_asyncpg.py",
    "SQLAlchemy": "python3 with_sqlalchemy.py",
    "Django": "python3 with_django.py",
    "node-postgres": "NODE_PATH=/usr/share/nodejs node with_node_postgres.js",
    "pgJDBC": "java -cp /usr/share/java/postgresql.jar:. WithJdbc",
}
PORTS = {
    "writes": (bed.RW, "app", "yes"),
    "reads": (bed.RO, "app", "no"),
    "pooled writes": (bed.POOLED, "app", "yes"),
    "pooled reads": (bed.POOLED, "app_ro", "no"),
}


def install(ca: str) -> None:
    """Install the applications on the host outside the cluster, with the CAs to trust."""
    packages = f"apt-get -q update; apt-get -q -y install --no-install-recommends {PACKAGES}"
    bed.on("outsider", f"command -v javac || {{ {packages}; }}", timeout=deadlines.INSTALL)
    bed.on("outsider", f"rm -rf {FOLDER}")
    bed.docker("cp", str(bed.ROOT / "tests/e2e/drivers"), f"{bed.OUTSIDER.container}:{FOLDER}")
    bed.on("outsider", f"cat >{FOLDER}/ca.crt", stdin=ca)
    bed.on("outsider", f"cd {FOLDER} && javac WithJdbc.java")


def start(
    driver: str, port: str, hosts: str = bed.VIRTUAL_IP, password: str = ""
) -> subprocess.Popen[str]:
    """Start an application on the host outside the cluster."""
    number, database, writes = PORTS[port]
    variables = {
        "DB_HOST": hosts,
        "DB_PORT": str(number),
        "DB_NAME": database,
        "DB_WRITES": writes,
        "DB_PASSWORD": password or bed.secrets()["app"],
    }
    names = [word for name in variables for word in ("-e", name)]
    command = ["bash", "-c", f"cd {FOLDER} && {COMMANDS[driver]}"]
    return subprocess.Popen(
        ["docker", "exec", "-i", *names, bed.OUTSIDER.container, *command],
        env=os.environ | variables, text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    )  # fmt: skip


def read_until(line: str, output: IO[str] | None) -> str:
    """Return what an application prints until it has printed this line, or has ended."""
    assert output is not None
    lines = list[str]()
    while (text := output.readline()) and text.strip() != line:
        lines.append(text)
    return "".join([*lines, text])
