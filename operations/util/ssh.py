"""The command with which ssh logs in to a host, and its reason for a failure.

Only OpenSSH reads its configuration, keys and known hosts. pgha adds what the inventory says.
"""

import os
import pwd
import re
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import Any

from pyinfra.api import Host

from pgha.model.errors import ClusterError
from pgha.operations.util import spawning, ssh_keys

CONNECT_SECONDS = 5
SYSTEM_CONFIGURATION = "/etc/ssh/ssh_config"
NO_LOGIN = 255  # the exit status of ssh
TOO_MANY_KEYS = "Too many authentication failures"
# Of several lines, the first that matches has the cause. The rest is advice, or its consequence.
CAUSES = re.compile(
    rf"^Host key for \S+ has changed.*|^No \S+ host key is known.*|.* was revoked.*|{TOO_MANY_KEYS}"
    r"|^ssh: .*|^channel \d+: open failed.*|^Load key .*: bad permissions"
    r"|^\S+ Permission denied.*|^Host key verification.*",
    re.MULTILINE,
)
# Options for the user's own shell on a host. They would replace or detach pgha's commands.
WITHOUT_SHELL = {
    "remotecommand": "none",
    "sessiontype": "default",
    "stdinnull": "no",
    "forkafterauthentication": "no",
    "clearallforwardings": "yes",
    "permitlocalcommand": "no",
}

identities: dict[str, list[str]] = {}
"""By host, the arguments that select one of too many keys. All later logins use that key, too."""


def command(host: Host, line: str, has_terminal: bool = False) -> list[str]:
    """Return the command with which ssh runs a line on a host. Start it before the next one."""
    options = {"LogLevel": "ERROR", "ServerAliveInterval": 15}
    if configuration(host)["connecttimeout"] == "none":
        options["ConnectTimeout"] = CONNECT_SECONDS
    words, secrets = login(host, options, "-t" if has_terminal else "-T")
    os.environ.update(secrets)
    return [*words, line]


def login(host: Host, options: dict[str, Any], *arguments: str) -> tuple[list[str], dict[str, str]]:
    """Return the command that logs in to a host, and the secrets for its environment."""
    values = configuration(host)
    usual = {name: value for name, value in WITHOUT_SHELL.items() if name in values}
    usual["StrictHostKeyChecking"] = host_key_checking(host)
    password = str(host.data.get("ssh_password") or "")
    if password:
        usual["PasswordAuthentication"] = "yes"
        usual["PreferredAuthentications"] = "publickey,password,keyboard-interactive"
    secrets = {"PGHA_SSH_PASSPHRASE": _passphrase(host), "PGHA_SSH_PASSWORD": password}
    words = [*identities.get(host.name, []), *_files_of_home(host), *_destination(host)]
    if not any(secrets.values()):
        return ["ssh", *arguments, *_options(options | usual), *words], {}
    usual |= {"BatchMode": "no", "NumberOfPasswordPrompts": "1"}
    askpass = ssh_keys.askpass(f"{values['user']}@{values.get('hostkeyalias', values['hostname'])}")
    return [*askpass, "ssh", *arguments, *_options(options | usual), *words], secrets


def reason(stderr: bytes) -> str:
    """Return the line in which ssh says why it could not log in."""
    text = stderr.decode(errors="replace").replace("\r", "").strip()
    cause = CAUSES.search(text)
    return (cause[0] if cause else text.rpartition("\n")[2]).rstrip(".")


def host_key_checking(host: Host) -> str:
    """Return StrictHostKeyChecking for a host: that of the inventory, or `default_checking`."""
    given = host.data.get("ssh_strict_host_key_checking")
    return str(given or default_checking(*_destination(host)))


def default_checking(*destination: str) -> str:
    """Return the StrictHostKeyChecking of ssh. Where that would ask, a new key is accepted."""
    value = configuration_for(*destination)["stricthostkeychecking"]
    return "accept-new" if value == "ask" else value


def known_hosts_files(host: Host) -> list[str]:
    """Return the files in which a login looks for the key of a host, and a few that are none."""
    values = configuration_for(*_files_of_home(host), *_destination(host))
    names = f"{values['userknownhostsfile']} {values['globalknownhostsfile']}"
    return sorted({*names.split(), *re.split(" (?=/)", names)})  # ssh quotes no blank in a path


def configuration(host: Host) -> dict[str, str]:
    return configuration_for(*_destination(host))


@cache
def configuration_for(*destination: str) -> dict[str, str]:
    """Return the options of ssh, by their names in lower case. Repetitions are further lines."""
    done = spawning.run("ssh", "-T", "-G", *destination)
    if done.returncode:
        raise ClusterError(
            f"ssh cannot use its configuration: {'; '.join(done.stderr.splitlines())}",
            f"Correct it, until `ssh -G {destination[-1]}` works.",
        )
    values = defaultdict[str, list[str]](list)
    for line in done.stdout.splitlines():
        name, _, value = line.partition(" ")
        values[name].append(value)
    return {name: "\n".join(lines) for name, lines in values.items()}


def _file(host: Host, name: str) -> Path | None:
    """Return a file that the inventory names. Scripts run in the cluster's folder."""
    value = host.data.get(name)
    return Path(host.state.cwd or "", Path(value).expanduser()) if value else None


def _destination(host: Host) -> list[str]:
    """Return the inventory's data as arguments of ssh."""
    options = {"User": host.data.get("ssh_user"), "Port": host.data.get("ssh_port")}
    if known_hosts := _file(host, "ssh_known_hosts_file"):
        options["UserKnownHostsFile"] = _quoted(known_hosts)
    if key := _file(host, "ssh_key"):
        # Otherwise, ssh first offers each key of the agent, and sshd ends a login after six.
        options |= {"IdentityFile": _quoted(ssh_keys.usable(key)), "IdentitiesOnly": "yes"}
        if ssh_keys.usable(key) != key and (certificate := Path(f"{key}-cert.pub")).is_file():
            options["CertificateFile"] = _quoted(certificate)
    elif not host.data.get("ssh_allow_agent", True):
        options["IdentityAgent"] = "none"
    if not key and not host.data.get("ssh_look_for_keys", True):
        options["IdentityFile"] = "none"
    config = _file(host, "ssh_config_file") or _configuration_of_home()
    name = str(host.data.get("ssh_hostname") or host.name)
    return [*(["-F", str(config)] if config else []), *_options(options), "--", name]


def _configuration_of_home() -> Path | None:
    """Return a file for -F if ssh would miss that below HOME. -F also hides that of the system."""
    if not (own := _in_home("~/.ssh/config")):
        return None
    return ssh_keys.cached_file(f'Include "{own}"\nInclude {SYSTEM_CONFIGURATION}', ".conf")


def _files_of_home(host: Host) -> list[str]:
    """Return the arguments for the keys and the known hosts that ssh would miss."""
    values = configuration(host)
    keys = filter(None, map(_in_home, values["identityfile"].splitlines()))
    words = [f"-oIdentityFile={_quoted(key)}" for key in keys]
    names = values["userknownhostsfile"].split()
    if any(map(_in_home, names)) and not host.data.get("ssh_known_hosts_file"):
        files = (_quoted(_in_home(name) or Path(name)) for name in names)
        words.append(f"-oUserKnownHostsFile={' '.join(files)}")
    return words


def _in_home(name: str) -> Path | None:
    """Return the file below HOME, if ssh would look for it in another home directory.

    ssh takes that from /etc/passwd. In the containers of CI jobs, it would miss the pinned keys.
    """
    try:
        of_ssh = pwd.getpwuid(os.getuid()).pw_dir
    except KeyError:
        return None  # ssh refuses to run, and says why
    relative = re.match(f"(?:~|{re.escape(of_ssh)})/(.+)", name)
    path = Path.home() / relative[1] if relative and Path.home() != Path(of_ssh) else None
    return path if path and path.is_file() else None


def _options(values: dict[str, Any]) -> list[str]:
    return [f"-o{name}={value}" for name, value in values.items() if value]


def _quoted(path: Path) -> str:
    return f'"{path}"'.replace("%", "%%")


def _passphrase(host: Host) -> str:
    """Return the passphrase of the key. The user is only asked if no login can work without it."""
    given = str(host.data.get("ssh_key_password") or "")
    values = configuration(host)
    key = _file(host, "ssh_key")
    names = [str(key)] if key else values["identityfile"].splitlines()
    paths = [path for name in names if (path := Path(name).expanduser()).is_file()]
    if not paths or not all(ssh_keys.is_encrypted(path) for path in paths):
        return given
    if key:
        has_other_way = ssh_keys.in_agent(key, values)
    else:
        has_other_way = bool(host.data.get("ssh_password") or ssh_keys.of_agent(values))
    return given if has_other_way else ssh_keys.unlock(paths, given)
