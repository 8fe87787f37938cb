"""Applications in real frameworks, with the settings of docs/connecting.md."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Thread
from typing import NamedTuple

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.e2e.support.documentation import adapted
from tests.testbed.hosts import STATE

FOLDER = "/srv/frameworks"
PACKAGES = "python3-psycopg python3-django alembic ruby-activerecord ruby-pg nodejs"
NODE_PACKAGES = ("pg@8.16.3", "node-pg-migrate@7.9.1")


class Framework(NamedTuple):
    """Its heading in the manual, the suffix of that example's file, and its commands."""

    heading: str
    suffix: str
    serve: str
    migrate: str


FRAMEWORKS = {
    "django": Framework("Django", "py", "python3 app.py", "django-admin migrate shop {}"),
    "rails": Framework("Rails", "yml", "ruby app.rb", "ruby app.rb {}"),
    "sqlalchemy": Framework("SQLAlchemy", "py", "python3 app.py", "alembic upgrade v{}"),
    "node": Framework("node-postgres", "js", "node app.js", "node app.js {}"),
}


def install() -> None:
    """Install the applications on the host outside the cluster. This machine needs npm."""
    packages = f"apt-get -q update; apt-get -q -y install --no-install-recommends {PACKAGES}"
    bed.on("outsider", f"rm -rf {FOLDER}; {packages}", timeout=deadlines.INSTALL)
    npm = ["npm", "install", "--silent", "--ignore-scripts", "--prefix", str(STATE / "node")]
    subprocess.run([*npm, *NODE_PACKAGES], check=True, timeout=deadlines.INSTALL)
    for source in (bed.ROOT / "tests/e2e/frameworks", STATE / "node/node_modules"):
        bed.docker("cp", str(source), f"{bed.OUTSIDER.container}:{FOLDER}")
    page = (bed.ROOT / "docs/connecting.md").read_text()
    for name, framework in FRAMEWORKS.items():
        block = page.partition(f"\n### {framework.heading}")[2].split("```")[1]
        for file, text in {
            f"from_manual.{framework.suffix}": adapted(block.partition("\n")[2]),
            "pgha-ca.crt": bed.on("haproxy", "cat /etc/pgha/ca.crt"),
        }.items():
            bed.on("outsider", f"cat >{FOLDER}/{name}/{file}", stdin=text)


class Program:
    """A command of a framework, and the lines that it has printed so far."""

    def __init__(self, name: str, command: str, port: int, is_prepared: bool = False) -> None:
        variables = {
            "PGPASSWORD": bed.secrets()["app"], "PREPARED": "yes" * is_prepared,
            "PYTHONPATH": ".:..", "DJANGO_SETTINGS_MODULE": "settings",
            **({} if port == bed.POOLED else {"PGPORT": str(port)}),
        }  # fmt: skip
        docker = ["docker", "exec", "-w", f"{FOLDER}/{name}", *(f"-e{each}" for each in variables)]
        self.process = subprocess.Popen(
            [*docker, bed.OUTSIDER.container, "sh", "-c", f"echo $$; exec {command} 2>&1"],
            env=os.environ | variables, text=True, stdout=subprocess.PIPE,
        )  # fmt: skip
        assert self.process.stdout
        self.pid, self.lines = self.process.stdout.readline().strip(), list[str]()
        self._reader = Thread(target=self.lines.extend, args=[map(str.strip, self.process.stdout)])
        self._reader.start()

    @property
    def errors(self) -> set[str]:
        """libpq also prints PgBouncer's notice that a client waits."""
        return {line for line in self.lines if line != "ok" and not line.startswith("NOTICE: ")}

    def wait(self) -> int:
        self._reader.join(deadlines.COMMAND)
        with self.process:
            return self.process.wait(deadlines.COMMAND)

    def kill(self) -> None:
        bed.on("outsider", f"kill -9 {self.pid}", check=False)
        self.wait()


def migration(name: str, number: int, port: int) -> Program:
    return Program(name, FRAMEWORKS[name].migrate.format(number), port)


Applications = dict[tuple[str, bool], Program]


@contextmanager
def serving(port: int) -> Iterator[Applications]:
    """Run each application as in the manual, and with prepared statements."""
    running = {
        (name, is_prepared): Program(name, framework.serve, port, is_prepared)
        for name, framework in FRAMEWORKS.items()
        for is_prepared in (False, True)
    }
    try:
        wait_working(running)
        yield running
        if port == bed.POOLED:  # without a pool, a stale statement can fail until a restart
            wait_working(running)
    finally:
        for key, program in running.items():
            program.kill()
            failed = len(program.lines) - program.lines.count("ok")
            print(port, key, f"{failed} of {len(program.lines)} failed", *program.errors)


def wait_working(running: Applications) -> None:
    """Wait until each application has served some new requests in a row."""
    starts = {program: len(program.lines) for program in running.values()}
    bed.wait_until(
        "requests that succeed",
        lambda: all(each.lines[start:][-8:] == ["ok"] * 8 for each, start in starts.items()),
        deadlines.SERVICE_BACK,
    )


def errors(running: Applications) -> set[tuple[str, bool, str]]:
    return {(*key, error) for key, program in running.items() for error in program.errors}
