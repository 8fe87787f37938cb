"""Run a user's own tool on this machine, and keep it from production."""

import re
import shutil
import socket
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from pgha.model.cluster import Cluster
from pgha.model.errors import ClusterError
from pgha.model.text import printable
from pgha.operations import sessions
from pgha.operations.sessions.copies import isolated, tunnel
from pgha.operations.sessions.copies.copy import Database
from pgha.operations.util.screen import tell

# The copy's port is new in each run, so a URL with a server and without a variable is another one.
FIXED_URL = re.compile(
    r"(?i)\bpostgres(?:ql)?(?:\+\w+)?://(?:[^\s/]*@)?([\w.:,\[\]-]+)(?![^\s/?'\"])"
)
BEFORE_HOST = r"(?:@|//|(?:host|server)\w*[= ]['\"]?|(?<!\S)-h ?)"
# Kernel parameters that deny namespaces to ordinary users: that value, and one that allows them.
PARAMETERS = {
    "kernel.apparmor_restrict_unprivileged_userns": ("1", "0"),
    "kernel.unprivileged_userns_clone": ("0", "1"),
    "user.max_user_namespaces": ("0", "15000"),
}
CONTAINER_FILES = ("/.dockerenv", "/run/.containerenv", "/run/secrets/kubernetes.io")


def check(words: Sequence[str], cluster: Cluster, is_confined: bool) -> None:
    """Raise ClusterError if a command cannot run, or could migrate production."""
    if not shutil.which(words[0]):
        hint = "Name a file with SQL, or a command after --."
        raise ClusterError(f"there is no file or program {words[0]}", hint)
    if server := _named_server(" ".join(words), cluster):
        raise ClusterError(
            f"cannot try a command that names {server}, which is not the copy",
            "Your shell replaces variables before the copy exists. Put the command in single"
            " quotes: pgha try -- sh -c 'TOOL \"$DATABASE_URL\"'. The copy is also in $PGHOST"
            " and $PGPORT.",
        )
    if is_confined and (obstacle := _obstacle()):
        raise ClusterError(
            f"cannot keep the command from production on this machine: {obstacle}",
            f"{_remedy()}, or try a file of SQL. With --unconfined, the command runs anyway, and"
            " migrates the real database if it ignores DATABASE_URL and PGHOST.",
        )


def run(words: Sequence[str], is_confined: bool, copy: Database, role: str) -> int:
    """Run a command with the variables of the copy, and return its exit status."""
    if not is_confined:
        tell(f"Warning: {words[0]} is not confined, so it can reach production.")
    tell(f"Running {words[0]} as the role {printable(role)}, with the variables of the copy.")
    with tunnel.listen() as shared:
        port = shared.getsockname()[1]
        options: dict[str, Any] = {"env": tunnel.admit(copy, role, port), "stdout": sys.stderr}
        if is_confined:
            process, listener = _start_isolated(words, port, **options)
        else:
            process, listener = subprocess.Popen(words, **options), None
        with tunnel.serving(copy, listener or shared):
            return process.wait()


def _named_server(text: str, cluster: Cluster) -> str | None:
    """Return a server in a command line that cannot be the copy."""
    names = set[str]()
    for site in filter(None, (cluster, cluster.other)):
        names.update(site.client_addresses, site.tls.client_names)
        names.update(*((host.name, host.address) for host in site.hosts))
    for name in sorted(names):
        # A host may be called db, as in `flask db upgrade`.
        start = rf"(?:{BEFORE_HOST}|(?<![\w.-]))" if "." in name else BEFORE_HOST
        if re.search(rf"(?i){start}{re.escape(name)}(?![\w-]|\.\d)", text):
            return name
    return url[1] if (url := FIXED_URL.search(text)) else None


def _obstacle() -> str | None:
    """Return why this machine cannot confine a command."""
    if sys.platform != "linux":
        return "it does not run Linux"
    test, listener = _start_isolated(["true"], 0, stderr=subprocess.PIPE)
    reason = test.communicate()[1].decode(errors="replace").strip()
    if listener is None:
        return reason or "it has no namespaces"
    listener.close()
    return None


def _remedy() -> str:
    if sys.platform != "linux":
        return "Run pgha on Linux, for example in a virtual machine"
    if any(Path(file).exists() for file in CONTAINER_FILES):
        options = "--cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined"
        return f"Run this container as root, with `{options}`"
    for name, (denying, allowing) in PARAMETERS.items():
        with suppress(OSError):
            if Path("/proc/sys", *name.split(".")).read_text().strip() == denying:
                return f"Run `sudo sysctl {name}={allowing}`"
    return "Run pgha as a user that may create user namespaces, or as root with all capabilities"


def _start_isolated(
    words: Sequence[str], port: int, **options: Any
) -> tuple[sessions.Process, socket.socket | None]:
    """Start a command, and return the only socket that it reaches; None if it did not start."""
    own, other = socket.socketpair()
    with own:
        with other:
            helper = [sys.executable, "-I", isolated.__file__, str(other.fileno()), str(port)]
            process = subprocess.Popen([*helper, *words], pass_fds=[other.fileno()], **options)
        descriptors = socket.recv_fds(own, 1, 1)[1]
    return process, socket.socket(fileno=descriptors[0]) if descriptors else None
