"""Read the facts about the code of owners from a local server."""

import subprocess

PATH = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}


def ask(server, fact, **arguments):
    command = fact().command(f"{server.bin}/psql", server.port, **arguments).get_raw_value()
    output = subprocess.check_output(
        ["sh", "-c", command], env=server.environment | PATH, text=True
    )
    return fact().process(output.splitlines())
