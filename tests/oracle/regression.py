"""The database that PostgreSQL's own regression tests leave behind.

The scripts come from Debian's source package. Those that need C functions fail in part.
"""

import os
import re
import shutil
import subprocess

from tests.testbed.hosts import STATE

SUITES = {"15": "bookworm", "17": "trixie", "18": "forky", "19": "experimental"}
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


def download(version):
    """Return the archive with the sources. This leaves the package lists of the system alone."""
    folder = STATE / "sources" / version
    if not any(folder.glob("*.orig.tar.*")):
        (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
        sites = ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"]
        mirror = re.findall(r"\S+/debian/", subprocess.check_output(sites, text=True))[0]
        source = f"deb-src [signed-by={KEYRING} check-valid-until=no] {mirror} {SUITES[version]}"
        (folder / "sources.list").write_text(f"{source} main\n")
        paths = {
            "Etc::SourceList": "sources.list",
            "Etc::SourceParts": "-",
            "State::Lists": "lists",
        }
        apt = ["apt-get", "-qq", f"-oDir::Cache={folder}"]
        apt += [f"-oDir::{option}={folder / name}" for option, name in paths.items()]
        for action in (["update"], ["source", "--download-only", f"postgresql-{version}"]):
            subprocess.run([*apt, *action], cwd=folder, check=True)
    return min(folder.glob("*.orig.tar.*"))


def build(server):
    """Create the database regression."""
    archive = download((server.data / "PG_VERSION").read_text().strip())
    extract = ["--strip-components=3", "--wildcards", "*/src/test/regress"]
    subprocess.run(["tar", "-xf", archive, "-C", server.home, *extract], check=True)
    folder = server.home / "regress"
    (folder / "results").mkdir()
    shutil.chown(folder / "results", "postgres")
    environment = server.environment | {
        "PG_ABS_SRCDIR": str(folder), "PG_ABS_BUILDDIR": str(folder), "PATH": os.defpath,
        "PGOPTIONS": "-c statement_timeout=60s",
    }  # fmt: skip
    server.sql("CREATE DATABASE regression")
    schedule = re.findall(r"(?m)^test: (.*)", (folder / "parallel_schedule").read_text())
    for name in " ".join(schedule).split():
        subprocess.run(
            [server.bin / "psql", "-Xq", "regression", "-f", f"sql/{name}.sql"], cwd=folder,
            env=environment, user="postgres", stdin=subprocess.DEVNULL, capture_output=True,
        )  # fmt: skip
