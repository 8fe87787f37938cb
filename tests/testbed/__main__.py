#!/usr/bin/env python3
"""Start, list and remove the containers that serve as test hosts.

Environment variables select them: PGHA_TESTBED (one of the names in tests/testbed/hosts.py; pgha by
default), PGHA_NODES (number of database hosts, 1 to 15; 3 by default) and PGHA_BASE (what the hosts
run: debian13, debian13-pg17, forky, forky-pg19, el8, el9 or an image; debian13 by default).
"""

import argparse
import os
import shutil
import sys

from tests.testbed import containers, image
from tests.testbed.engine import TestbedError, engine_responds, ensure_engine, say
from tests.testbed.hosts import STATE, SUBNETS, hosts, outsider, secrets_file, selected
from tests.testbed.system import DEFAULT_BASE, choose, record, record_of, system_of


def up(testbed: str, nodes: int, base: str | None, is_hardened: bool, with_outsider: bool) -> None:
    """Start all hosts of the testbed, and wait until they accept SSH connections."""
    system = system_of(testbed) if record_of(testbed).exists() else choose(base or DEFAULT_BASE)
    if base not in (None, system.base):
        raise TestbedError(
            f"the testbed {testbed} has hosts that run {system.base}, not {base}",
            f"Remove them: PGHA_TESTBED={testbed} .venv/bin/python -m tests.testbed down",
        )
    say(f"the hosts run {system}")
    ensure_engine()
    tag = image.ensure_image(system, is_hardened)
    record(testbed, system)
    if not containers.states(testbed):  # new hosts refuse the secrets of the former ones
        secrets_file(testbed).unlink(missing_ok=True)
    members = hosts(testbed, nodes)
    if with_outsider or outsider(testbed).container in containers.states(testbed):
        members.append(outsider(testbed))
    containers.ensure_network(testbed)
    containers.ensure_running(
        testbed,
        members,
        lambda host: image.ensure_machine_image(system) if host.is_virtual else tag,
    )
    containers.ensure_reachable(testbed, members)
    if old := containers.of_another_image(testbed, tag):
        say(f"created from an older image; `down` and `up` replace them: {', '.join(old)}")
    say(f"testbed {testbed} is up with {len(members)} hosts")


def down(testbed: str) -> None:
    """Remove the containers and the network of one testbed, but not its SSH key."""
    _require_engine()
    containers.remove(testbed)
    record_of(testbed).unlink(missing_ok=True)
    say(f"testbed {testbed} is down")


def build(base: str | None, is_hardened: bool) -> None:
    """Build the image, so that `up` takes seconds."""
    system = choose(base or DEFAULT_BASE)
    say(f"the hosts run {system}")
    ensure_engine()
    image.ensure_image(system, is_hardened)


def clean() -> None:
    """Remove all testbeds, their images and .testbed/; leave Docker running."""
    if engine_responds():
        for testbed in SUBNETS:
            containers.remove(testbed)
        for name in image.remove_images():
            say(f"removed image {name}")
    shutil.rmtree(STATE, ignore_errors=True)
    say("removed all testbeds")


def status(testbed: str, nodes: int) -> None:
    """Print a line for each host of the testbed."""
    _require_engine()
    states = containers.states(testbed)
    print(f"{'host':<11} {'container':<22} {'address':<14} {'groups':<15} state")
    for host in [*hosts(testbed, nodes), outsider(testbed)]:
        state = states.pop(host.container, "missing")
        groups = ",".join(host.groups) or "-"
        print(f"{host.name:<11} {host.container:<22} {host.address:<14} {groups:<15} {state}")
    for container, state in sorted(states.items()):
        print(f"{'-':<11} {container:<22} {'-':<14} {'-':<15} {state}")


def _require_engine() -> None:
    if not engine_responds():
        raise TestbedError(
            "no Docker engine is running", "Start Docker, or run `python -m tests.testbed up`."
        )


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else None)
    commands = parser.add_subparsers(dest="command", required=True)
    image_options = argparse.ArgumentParser(add_help=False)
    image_options.add_argument(
        "--base", default=os.environ.get("PGHA_BASE") or None, help="instead of PGHA_BASE"
    )
    image_options.add_argument(
        "--hardened", action="store_true", help="as hardening guides and central management do it"
    )
    command = commands.add_parser("up", help="start the missing hosts", parents=[image_options])
    command.add_argument("--outsider", action="store_true", help="add a host outside the cluster")
    commands.add_parser("build", help="only build the image", parents=[image_options])
    commands.add_parser("down", help="remove the containers and the network")
    commands.add_parser("clean", help="remove all testbeds, their images and keys")
    commands.add_parser("status", help="list the hosts")
    return parser.parse_args()


def main() -> int:
    """Run one command."""
    arguments = _arguments()
    try:
        testbed, nodes = selected()
        match arguments.command:
            case "up":
                up(testbed, nodes, arguments.base, arguments.hardened, arguments.outsider)
            case "build":
                build(arguments.base, arguments.hardened)
            case "down":
                down(testbed)
            case "clean":
                clean()
            case "status":
                status(testbed, nodes)
    except ValueError as error:
        print(f"error: {error}\n    HINT: Unset it to use the default.", file=sys.stderr)
        return 1
    except TestbedError as error:
        print(f"error: {error}\n    HINT: {error.hint}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("error: interrupted\n    HINT: Run the command again to continue.", file=sys.stderr)
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main())
