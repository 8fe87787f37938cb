"""Which rule of sshd keeps the user postgres from logging in with its key."""

import time
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from ipaddress import ip_address, ip_network

USER = "postgres"
KEY_FILE = ".ssh/authorized_keys"


def refusing_rule(
    options: Mapping[str, Sequence[str]], groups: Iterable[str], home: str, address: str
) -> str | None:
    """Return the rule that refuses a login of postgres, such as "AllowUsers deploy", or None.

    + options: as `sshd -T` prints them, by lower-case name
    + address: where the login comes from
    """

    def are_listed(names: Iterable[str], option: str) -> bool:
        return any(
            _matches(name, address, pattern)
            for name in names
            for pattern in options.get(option, ())
        )

    key_files = [path.replace("%h", home) for path in options.get("authorizedkeysfile", ())]
    methods = options.get("authenticationmethods", ["any"])
    refuses = {
        "DenyUsers": are_listed([USER], "denyusers"),
        "AllowUsers": "allowusers" in options and not are_listed([USER], "allowusers"),
        "DenyGroups": are_listed(groups, "denygroups"),
        "AllowGroups": "allowgroups" in options and not are_listed(groups, "allowgroups"),
        "PubkeyAuthentication": options.get("pubkeyauthentication") == ["no"],
        "AuthenticationMethods": not {"any", "publickey"} & {*methods},
        "AuthorizedKeysFile": bool(key_files)
        and not {KEY_FILE, f"{home}/{KEY_FILE}"} & {*key_files},
        "ForceCommand": options.get("forcecommand", ["none"]) != ["none"],
        "ChrootDirectory": options.get("chrootdirectory", ["none"]) != ["none"],
    }
    rule = next((option for option, is_refusing in refuses.items() if is_refusing), None)
    return " ".join([rule, *options[rule.lower()]]) if rule else None


def days_left(ageing: str) -> int | None:
    """Return for how many days sshd still accepts an account, None for ever; below 0 after that.

    + ageing: day of the last change of the password, longest age, day of expiry, as in /etc/shadow
    """
    changed, longest, expiry = (int(text or -1) for text in (ageing or "::").split(":"))
    today = int(time.time()) // 86400
    last_days = [changed + longest] if longest >= 0 and changed > 0 else []
    last_days += [expiry - 1] if expiry >= 0 else []
    if changed == 0:  # the password has to be changed at the next login
        return -1
    return min(last_days) - today if last_days else None


def _matches(name: str, address: str, pattern: str) -> bool:
    """Return whether a name matches a pattern with * and ?, or a pattern `name@address`."""
    wanted, _, source = pattern.partition("@")
    return _like(name, wanted) and (not source or _like(address, source) or _is_in(address, source))


def _like(text: str, pattern: str) -> bool:
    return fnmatchcase(text, pattern.replace("[", "[[]"))


def _is_in(address: str, network: str) -> bool:
    try:
        return ip_address(address) in ip_network(network, strict=False)
    except ValueError:
        return False
