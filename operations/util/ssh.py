"""The command with which ssh logs in to a host, and its reason for a failure.

Only OpenSSH reads its configuration, keys and known hosts. pgha adds what the inventory says.
"""

import atexit
import os
import re
import shutil
import sys
from contextlib import AbstractContextManager, ExitStack
from functools import cache
from pathlib import Path
from typing import Any

from pyinfra.api import Host

from pgha.model.errors import ClusterError
from pgha.operations.util import screen, spawning, ssh_prompts

CONNECT_SECONDS = 5
NO_LOGIN = 255  # the exit status of ssh
UNVERIFIED = "Host key verification failed"
# Of several lines, the first that matches has the cause. The rest is advice, or its consequence.
CAUSES = re.compile(
    r"^Host key for \S+ has changed.*|^No \S+ host key is known.*|.* was revoked.*"
    r"|Too many authentication failures|^ssh: .*|^channel \d+: open failed.*|^Load key .*"
    r"|^\S+ Permission denied.*|^Host key verification.*",
    re.MULTILINE,
)
UNSAVED = re.compile(r"^Failed to add the host to the list of known hosts .*\)", re.MULTILINE)
# Options for the user's own shell on a host. They would replace or detach pgha's commands.
WITHOUT_SHELL = {
    "remotecommand": "none",
    "sessiontype": "default",
    "stdinnull": "no",
    "forkafterauthentication": "no",
    "clearallforwardings": "yes",
    "permitlocalcommand": "no",
}


def command(host: Host, line: str, has_terminal: bool = False, level: str = "ERROR") -> list[str]:
    """Return the command with which ssh runs a line on a host."""
    options = {"LogLevel": level, "ServerAliveInterval": 15}
    if configuration(host)["connecttimeout"] == "none":
        options["ConnectTimeout"] = CONNECT_SECONDS
    words = login(host, _answering_until_exit(host), options, "-t" if has_terminal else "-T")
    return [*words, line]


@cache
def _answering_until_exit(host: Host) -> Path:
    stack = ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(answering(host))


def answering(host: Host) -> AbstractContextManager[Path]:
    """Answer the prompts of logins to a host, on the socket that this yields."""
    values = configuration(host)
    name = values.get("hostkeyalias", values["hostname"])
    return ssh_prompts.answering(host, f"{values['user']}@{name}")


def login(host: Host, prompts: Path, options: dict[str, Any], *arguments: str) -> list[str]:
    """Return the command that logs in to a host.

    + prompts: the socket of `answering`
    """
    ssh_prompts.problems.pop(host.name, None)
    usual = {name: value for name, value in WITHOUT_SHELL.items() if name in configuration(host)}
    if host.data.get("ssh_password"):
        usual["PasswordAuthentication"] = "yes"
        usual["PreferredAuthentications"] = "publickey,password,keyboard-interactive"
        usual["NumberOfPasswordPrompts"] = "1"
    if host.data.get("ssh_password") or host.data.get("ssh_key_password"):
        usual["BatchMode"] = "no"
    variables = [
        f"SSH_ASKPASS={Path(__file__).with_name('ssh_askpass')}",
        "SSH_ASKPASS_REQUIRE=force",
        f"SSH_ASKPASS_PYTHON={sys.executable}",
        f"SSH_ASKPASS_SOCKET={prompts}",
    ]
    if is_old(host):
        variables.append(f"DISPLAY={os.environ.get('DISPLAY') or 'none'}")
    return [*program(*variables), *arguments, *_options(options | usual), *_destination(host)]


def program(*variables: str) -> list[str]:
    """Return ssh without pgha's variables: `SendEnv PG*` would send sudo's password to a host."""
    own = (f"-u{name}" for name in os.environ if name.startswith("PGHA_"))
    return ["env", *own, *variables, "ssh"]


def is_old(host: Host) -> bool:
    """Return whether ssh may use SSH_ASKPASS only without a terminal, as it does before 8.4."""
    return "sessiontype" not in configuration(host)  # since 8.7


def reason(name: str, stderr: bytes) -> str:
    """Return why ssh could not log in to a host."""
    text = stderr.decode(errors="replace").replace("\r", "").strip()
    cause = CAUSES.search(text)
    line = (cause[0] if cause else text.rpartition("\n")[2]).rstrip(".")
    if "Permission denied" in line or line == UNVERIFIED:
        return ssh_prompts.problems.get(name, line)
    return line or "no answer"


def hint(reasons: str, otherwise: str) -> str:
    """Return what to do about some failed logins."""
    if ssh_prompts.UNKNOWN in reasons or UNVERIFIED in reasons:
        return ssh_prompts.HINT
    if ssh_prompts.LOCKED in reasons:
        return "Add the key to your agent with ssh-add, or set ssh_key_password in the inventory."
    return otherwise


def report_unsaved_keys(stderr: bytes) -> None:
    """Show that ssh could not write to known_hosts. It logs that at the level INFO."""
    for message in UNSAVED.findall(stderr.decode(errors="replace")):
        _tell_once(f"ssh: {message}")


_tell_once = cache(screen.tell)


@cache
def configuration(host: Host) -> dict[str, str]:
    """Return the options of ssh for a host, by their names in lower case."""
    if not shutil.which("ssh"):
        raise ClusterError("cannot log in without ssh", "Install the client of OpenSSH.")
    if host.data.get("ssh_paramiko_connect_kwargs"):
        raise ClusterError(
            f"cannot use ssh_paramiko_connect_kwargs of {host.name}, because ssh logs in",
            "Remove it, and set the options in ~/.ssh/config, such as ConnectTimeout.",
        )
    destination = _destination(host)
    done = spawning.run("ssh", "-T", "-G", *destination)
    if done.returncode:
        raise ClusterError(
            f"ssh cannot use its configuration: {'; '.join(done.stderr.splitlines())}",
            f"Correct it, until `ssh -G {destination[-1]}` works.",
        )
    return dict(line.partition(" ")[::2] for line in done.stdout.splitlines())


def _file(host: Host, name: str) -> Path | None:
    """Return a file that the inventory names. Scripts run in the cluster's folder."""
    value = host.data.get(name)
    return Path(host.state.cwd or "", Path(value).expanduser()) if value else None


def _destination(host: Host) -> list[str]:
    """Return the inventory's data as arguments of ssh."""
    options = {
        "User": host.data.get("ssh_user"),
        "Port": host.data.get("ssh_port"),
        "StrictHostKeyChecking": host.data.get("ssh_strict_host_key_checking"),
    }
    if known_hosts := _file(host, "ssh_known_hosts_file"):
        options["UserKnownHostsFile"] = _quoted(known_hosts)
    if key := _file(host, "ssh_key"):
        if not os.access(key, os.R_OK):
            raise ClusterError(
                f"could not read the SSH key {key}", "Correct ssh_key in the inventory."
            )
        # Otherwise, ssh first offers each key of the agent, and sshd ends a login after six.
        options |= {"IdentityFile": _quoted(key), "IdentitiesOnly": "yes"}
    elif not host.data.get("ssh_allow_agent", True):
        options["IdentityAgent"] = "none"
    if not key and not host.data.get("ssh_look_for_keys", True):
        options["IdentityFile"] = "none"
    config = _file(host, "ssh_config_file")
    name = str(host.data.get("ssh_hostname") or host.name)
    return [*(["-F", str(config)] if config else []), *_options(options), "--", name]


def _options(values: dict[str, Any]) -> list[str]:
    return [f"-o{name}={value}" for name, value in values.items() if value]


def _quoted(path: Path) -> str:
    return f'"{path}"'.replace("%", "%%")
