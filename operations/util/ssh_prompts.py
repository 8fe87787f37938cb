"""Answer the prompts of ssh, from the inventory or from the user. ssh decides what to ask.

`ssh_askpass` passes each prompt to a private socket. So no secret is in the environment of ssh,
which SendEnv would copy to a host, and the logins to all hosts can share an answer.
"""

import os
import re
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from getpass import getpass
from pathlib import Path
from tempfile import TemporaryDirectory, gettempdir

import gevent
from gevent import socket
from gevent.event import Event
from pyinfra import logger
from pyinfra.api import Host

from pgha.model.text import table
from pgha.operations.util import screen, spawning

HOST_KEY = re.compile(
    r"The authenticity of host '(\S+) .*?^(\S+) key fingerprint is:? ([^\s.]+)",
    re.DOTALL | re.MULTILINE,
)
PASSPHRASE = re.compile(r"Enter passphrase for key '(.*)': ")
UNKNOWN, LOCKED = "unknown host key", "needs a passphrase"
HINT = (
    "Run this at a terminal to confirm the key, or add it to known_hosts."
    ' For CI and Terraform, see "Host keys in CI" in docs/automation.md.'
)

problems: dict[str, str] = {}
"""By host, the prompt that its latest login could not answer, as the reason for a failure."""
has_failed = Event()
"""Set when the run has failed. No question about a host key then delays its error."""
unattended: set[int] = set()
"""The sessions of processes whose logins get only the answers that are known already."""
_seconds_asked: list[float] = []  # for each answer; all greenlets wait meanwhile
_host_keys: dict[str, tuple[str, str]] = {}  # by problem: the address and the fingerprint
_is_trusted: dict[str, bool] = {}  # by problem
_typed: dict[str, str | None] = {}  # by prompt


@contextmanager
def answering(host: Host, account: str) -> Iterator[Path]:
    """Answer the prompts of logins to a host. Yield the socket, which is in a private folder.

    + account: user@host, which alone gets the password. A bastion must not get it.
    """

    def serve() -> None:
        times = Counter[str]()
        while True:
            with listener.accept()[0] as client, suppress(OSError):
                request = os.fsdecode(client.makefile("rb").read())
                process, kind, prompt = request.split(":", 2)
                # This fails for a login that was given up, so nothing is asked for it.
                may_ask = os.getsid(int(process)) not in unattended
                times[request] += 1
                if kind == "none":  # such as a request to touch a security key
                    if may_ask:
                        screen.tell(prompt)
                    continue
                if kind == "confirm":
                    answer = _ask(prompt, kind) if may_ask else None
                else:
                    answer = _answer(host, account, prompt, times[request], may_ask)
                if answer is not None:
                    client.sendall(os.fsencode(f"{answer}\n"))

    parent = None if len(gettempdir()) < 60 else "/tmp"  # noqa: S108  # a socket's path is limited
    with TemporaryDirectory(dir=parent) as folder, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{folder}/prompts")
        listener.listen()
        server = gevent.spawn(serve)
        try:
            yield Path(folder, "prompts")
        finally:
            server.kill()


def _answer(host: Host, account: str, prompt: str, attempt: int, may_ask: bool) -> str | None:
    """Return the answer to a prompt, if any. ssh repeats a prompt if the answer was wrong."""
    ask_once = _ask_once if may_ask else _typed.get
    if key := HOST_KEY.match(prompt):
        problem = f"{UNKNOWN} of {key[1]}: {key[2]} {key[3]}"
        if _is_trusted.get(problem):
            return "yes"
        # The login fails for now. It would time out while the user compares the fingerprints.
        note = " (but another key of it is known)" * ("different type" in prompt)
        problems[host.name], _host_keys[problem] = problem, (key[1], f"{key[2]} {key[3]}{note}")
        return "no"
    if key := PASSPHRASE.fullmatch(prompt):
        given = str(host.data.get("ssh_key_password") or "")
        if given and attempt == 1:
            return given
        if attempt == 1 + bool(given) and (typed := ask_once(prompt)):
            return typed
        name = f"the SSH key {key[1]}"
        problem = f"the passphrase of {name} is wrong" if attempt > 1 else f"{name} {LOCKED}"
        problems[host.name] = problem
        return None
    password = host.data.get("ssh_password")
    if password and prompt.startswith((f"{account}'s password: ", f"({account}) ")):
        return str(password)
    if prompt.endswith("'s password: ") and attempt == 1:
        return ask_once(prompt)
    return _ask(prompt) if may_ask else None


def may_ask_about(name: str) -> bool:
    """Return whether the login to a host has met a key that the user has yet to see."""
    is_new = problems.get(name) in _host_keys.keys() - _is_trusted.keys()
    return is_new and _has_terminal() and not has_failed.is_set()


def confirm_host_key(name: str) -> bool:
    """Return whether a host's login has failed at a key that the user trusts, and can be repeated.

    One question shows the keys that all logins have met. ssh saves each key at the next login.
    """
    if may_ask_about(name):
        new = [problem for problem in _host_keys if problem not in _is_trusted]
        lines = table(sorted(_host_keys[problem] for problem in new))
        question = "\n".join(["ssh does not know these host keys:", *lines, "Trust them?"])
        with _waiting():
            _is_trusted.update(dict.fromkeys(new, bool(_ask_at_terminal(question, "confirm"))))
    elif problems.get(name) in _host_keys and not _is_trusted:
        _is_trusted[problems[name]] = False
        logger.warning("ssh has refused an %s. %s", UNKNOWN, HINT)
    return _is_trusted.get(problems.get(name, ""), False)


def needs_user() -> bool:
    """Return whether a login of this run has waited for the user, or is going to."""
    return bool(_seconds_asked) or any(map(may_ask_about, problems))


def clock() -> float:
    """Return a monotonic time that stops while the user answers."""
    return time.monotonic() - sum(_seconds_asked)


def _has_terminal() -> bool:
    return os.isatty(0) or os.isatty(2)


@contextmanager
def _waiting() -> Iterator[None]:
    began = time.monotonic()
    yield
    _seconds_asked.append(time.monotonic() - began)


def _ask_once(prompt: str) -> str | None:
    if prompt not in _typed:
        _typed[prompt] = _ask(prompt)
    return _typed[prompt]


def _ask(prompt: str, kind: str = "") -> str | None:
    """Return the user's answer, if any. Their own SSH_ASKPASS gives it where ssh would run that."""
    require = os.environ.get("SSH_ASKPASS_REQUIRE", "").lower()
    is_allowed = require != "never" and (os.getenv("DISPLAY") or os.getenv("WAYLAND_DISPLAY"))
    is_wanted = require == "prefer" or kind == "confirm" or not _has_terminal()
    if os.environ.get("SSH_ASKPASS") and (require == "force" or (is_allowed and is_wanted)):
        ask = _ask_program
    elif _has_terminal():
        ask = _ask_at_terminal
    else:
        return None
    with _waiting():
        return ask(prompt, kind)


def _ask_program(prompt: str, kind: str) -> str | None:
    """Run SSH_ASKPASS. Unlike `subprocess`, this makes all greenlets wait, as a terminal does."""
    words = ["env", f"SSH_ASKPASS_PROMPT={kind}", os.environ["SSH_ASKPASS"], prompt]
    reading, writing = os.pipe()
    with os.fdopen(reading, "rb") as output:
        with Path(os.devnull).open("rb") as stdin, os.fdopen(writing, "wb") as stdout:
            process = spawning.start(words, (stdin, stdout))
        answer = os.fsdecode(output.read()).partition("\n")[0]
    return None if os.waitpid(process, 0)[1] else answer


def _ask_at_terminal(prompt: str, kind: str) -> str | None:
    """Return what the user types, or None for a no. As with ssh, stdin may be a program's input."""
    with suppress(OSError, EOFError), Path("/dev/tty").open("r+b", buffering=0) as terminal:
        terminal.write(screen.ERASE.encode())
        if kind != "confirm":
            return getpass(prompt)
        terminal.write(os.fsencode(f"{prompt} [y/N] "))
        if terminal.readline().strip().lower() in (b"y", b"yes"):
            return "yes"
    return None
