"""The cluster's secrets: passwords, the CA, and keys of repositories.

No error message and no log shows a value.
"""

import hashlib
import re
import secrets as random_source
import string
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import accumulate
from typing import Any
from uuid import UUID

from pgha.model.errors import ClusterError
from pgha.model.secrets import ca_rotation, document
from pgha.model.tasks import command
from pgha.model.tls import CertificateAuthority

# 32 of 62 characters are 190 bits. Without punctuation, shells, URLs and YAML need no quoting.
ALPHABET, LENGTH = string.ascii_letters + string.digits, 32
# Anyone who can connect to a port can try passwords.
SHORTEST = 12
# Brackets count only around the whole value, as in <password>, {{vault}} and ${PASSWORD}.
PLACEHOLDER = re.compile(
    r".*(change.?me|placeholder).*|\W*|password|secret|postgres|example[\w-]*"
    r"|<[\w .-]*>|\{\{.*\}\}|\$?\{[\w .-]*\}",
    re.I,
)


@dataclass(frozen=True)
class Secrets:
    """All secrets; ca_key and ca_certificate are PEM, the others are passwords.

    + roles: the passwords of the roles in postgresql_roles, by name
    + former_passphrases: by repository and number. The present one has the next number
    + generation: each change raises it, so that a deploy can refuse an older copy of the secrets
    + id: which hosts they belong to, see identity.py
    """

    superuser: str
    replication: str
    rewind: str
    rest_api: str
    etcd_root: str
    etcd_patroni: str
    backup_cipher: str
    ca_key: str
    ca_certificate: str
    roles: Mapping[str, str] = field(default_factory=dict)
    # By repository: the keys that its type needs, and its own passphrase if it has one.
    repositories: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    former_passphrases: Mapping[str, Mapping[int, str]] = field(default_factory=dict)
    generation: int = 1
    id: str = ""

    def role(self, name: str) -> str:
        """Return the password of a role; raises ClusterError if it is missing."""
        try:
            return self.roles[name]
        except KeyError:
            raise ClusterError(
                f"the password of the role {name} is missing in the secrets", "Deploy to create it."
            ) from None

    def with_roles(self, names: Iterable[str]) -> "Secrets":
        """Return the secrets with a new password for each of these roles that has none."""
        new = {name: _random() for name in names if name not in self.roles}
        if not new:
            return self
        return replace(self, roles={**self.roles, **new}, generation=self.generation + 1)

    def passphrase(self, repository: str) -> str:
        """Return the passphrase of a repository: its own, or else the cluster's."""
        return self.repositories.get(repository, {}).get("passphrase", self.backup_cipher)

    def passphrase_number(self, repository: str) -> int:
        return max(self.former_passphrases.get(repository, ()), default=0) + 1

    def passphrases(self, repository: str) -> dict[int, str]:
        """Return the former passphrases of a repository and the present one, by number."""
        present = {self.passphrase_number(repository): self.passphrase(repository)}
        return {**self.former_passphrases.get(repository, {}), **present}

    def folder(self, repository: str) -> str:
        """Return what follows the path of a repository for its present passphrase."""
        return passphrase_folder(self.passphrase_number(repository))

    def key(self, repository: str, name: str) -> str:
        """Return a key of a repository; raises ClusterError if it is missing."""
        try:
            return self.repositories[repository][name]
        except KeyError:
            raise ClusterError(
                f"the secret {name} of repository {repository} is missing",
                f"Add `repositories: {{{repository}: {{{name}: …}}}}` to the secrets. For a new"
                " cluster, create secrets.yml with only that, and with mode 600. A restore needs"
                " the secrets of the lost cluster.",
            ) from None

    @property
    def ca(self) -> CertificateAuthority:
        return CertificateAuthority(self.ca_key, self.ca_certificate)

    # The names of etcd's users depend on their passwords, so a rotation creates new users. The old
    # and the new credentials both work until all hosts have changed, and a user that exists always
    # has the right password.

    @property
    def etcd_root_user(self) -> str:
        return f"root-{_fingerprint(self.etcd_root)}"

    @property
    def etcd_patroni_user(self) -> str:
        return f"patroni-{_fingerprint(self.etcd_patroni)}"

    @property
    def replication_fingerprint(self) -> str:
        """Return a text that changes with the replication password."""
        return _fingerprint(self.replication)

    @property
    def passwords_fingerprint(self) -> str:
        """Return a text that changes with any password."""
        own = [vars(self)[name] for name in PASSWORDS]
        return _fingerprint(" ".join([*own, *sorted(self.roles.values())]))

    def with_ca(self, ca: CertificateAuthority) -> "Secrets":
        if ca == self.ca:
            return self
        generation = self.generation + 1
        return replace(self, ca_key=ca.key, ca_certificate=ca.certificate, generation=generation)

    def __repr__(self) -> str:
        return "Secrets(*MASKED*)"


def passphrase_folder(number: int) -> str:
    """Return what follows the path of a repository for a passphrase.

    Each one needs an empty repository: the files of the old one have keys that its passphrase has
    revealed, even if it is changed afterwards.
    """
    return f"/passphrase-{number}" if number > 1 else ""


@cache
def _fingerprint(password: str) -> str:
    """Return eight digits that identify a password but do not help to guess it."""
    return hashlib.pbkdf2_hmac("sha256", password.encode(), b"pgha etcd user", 50_000).hex()[:8]


ROLES, REPOSITORIES, GENERATION = "roles", "repositories", "generation"
ID, NEW, FORMER = "id", "new", "former_passphrases"
OTHERS = (ROLES, REPOSITORIES, FORMER, GENERATION, ID)
NAMES = tuple(name for name in Secrets.__dataclass_fields__ if name not in OTHERS)
PEM = ("ca_key", "ca_certificate")
# What `rotate=` cannot replace, and why.
NOT_ROTATED = {
    "backup_cipher": f"{command('rotate passphrase')} rotates it",
    "ca_key": f"{command('rotate certificates')} rotates the CA",
    "ca_certificate": f"{command('rotate certificates')} rotates the CA",
}
PASSWORDS = tuple(name for name in NAMES if name not in NOT_ROTATED)


def to_deploy(
    current: Secrets,
    roles: Sequence[str],
    passwords: str | None,
    ca: ca_rotation.Action | None,
    create_ca: Callable[[], CertificateAuthority],
) -> list[Secrets]:
    """Return the secrets that a run deploys, one after the other.

    These are the current ones, with a password for each new role and new values for what the run
    rotates. Only a new CA takes several steps.

    + passwords: those to rotate, as in `select_passwords`
    + ca: the part of a CA rotation to run
    """
    new = current.with_roles(roles)
    if passwords is not None:
        new = rotate(new, select_passwords(passwords, roles))
    steps = ca_rotation.steps(new.ca, ca, create_ca) if ca else [new.ca]
    return [*accumulate(steps, Secrets.with_ca, initial=new)][1:]


def select_passwords(option: str, roles: Iterable[str]) -> tuple[str, ...]:
    """Return the names in `replication,app`; "all" selects all passwords."""
    passwords = (*PASSWORDS, *roles)
    if option == "all":
        return passwords
    names = tuple(name.strip() for name in option.split(","))
    for name in names:
        if name in NOT_ROTATED:
            raise ClusterError(f"cannot rotate {name}: {NOT_ROTATED[name]}", "Leave it out.")
        if name not in passwords:
            raise ClusterError(
                f"there is no password {name!r}", f"Passwords are {', '.join(passwords)}."
            )
    return names


def rotate(secrets: Secrets, names: Sequence[str]) -> Secrets:
    """Return the secrets with new passwords of these names, which `select_passwords` returns."""
    new: dict[str, Any] = {name: _random() for name in names if name in PASSWORDS}
    roles = {name: _random() for name in names if name not in PASSWORDS}
    return replace(
        secrets, **new, roles={**secrets.roles, **roles}, generation=secrets.generation + 1
    )


def rotate_passphrases(secrets: Secrets, repositories: Sequence[str]) -> Secrets:
    """Return the secrets with new passphrases for these repositories, and keep the present ones."""
    keys = dict(secrets.repositories)
    for name in repositories:
        if "passphrase" in keys.get(name, {}):
            keys[name] = {**keys[name], "passphrase": _random()}
    former = {name: secrets.passphrases(name) for name in repositories}
    return replace(
        secrets,
        backup_cipher=_random(),
        repositories=keys,
        former_passphrases={**secrets.former_passphrases, **former},
        generation=secrets.generation + 1,
    )


def replaced_passwords(old: Secrets, new: Secrets) -> list[str]:
    """Return the names of the passwords that differ; those of new roles do not count."""
    names = [name for name in PASSWORDS if vars(old)[name] != vars(new)[name]]
    return names + [name for name in old.roles if old.roles[name] != new.roles[name]]


def _random() -> str:
    return "".join(random_source.choice(ALPHABET) for _ in range(LENGTH))


def generate(ca: CertificateAuthority, roles: Iterable[str], keys: object = None) -> Secrets:
    """Return new secrets, with the keys of repositories that the user has given."""
    passwords: dict[str, Any] = {name: _random() for name in NAMES if name not in PEM}
    passwords |= {ROLES: {name: _random() for name in roles}, REPOSITORIES: keys, ID: NEW}
    return validate(passwords | {"ca_key": ca.key, "ca_certificate": ca.certificate})


def parse(content: bytes, source: str) -> Secrets:
    """Return the secrets in a YAML document; errors name its `source`."""
    values = document.load(content, source)
    try:
        return validate(values)
    except ClusterError as error:
        raise ClusterError(f"{source}: {error.problem}", error.hint) from None


def validate(values: Mapping[str, Any]) -> Secrets:
    """Return the secrets; raises ClusterError if one is unusable."""
    for name in NAMES:
        value = values.get(name)
        if not (name in PEM and isinstance(value, str) and value.startswith("-----BEGIN ")):
            _check_password(f"the secret {name}", value)
    roles = values.get(ROLES) or {}
    if not isinstance(roles, dict):
        raise ClusterError(
            f"{ROLES} does not contain a name and a password for each role",
            f"Write it as `{ROLES}: {{<role>: …}}`.",
        )
    for name, value in roles.items():
        _check_password(f"the password of the role {name}", value)
    if unknown := sorted(map(str, values.keys() - {*NAMES, *OTHERS})):
        raise ClusterError(f"unknown secret {unknown[0]}", "Remove it from the secrets file.")
    repositories, generation = values.get(REPOSITORIES) or {}, values.get(GENERATION, 1)
    check_repositories(repositories)
    if type(generation) is not int or generation < 1:  # isinstance would accept True
        raise ClusterError(
            "the generation of the secrets is not a number",
            "Write the number of the last rotation, such as `generation: 3`.",
        )
    # A command may print PEM without the last newline, but the files on the hosts have one.
    pem = {name: f"{values[name].rstrip()}\n" for name in PEM}
    passwords = {name: values[name] for name in NAMES} | pem
    return Secrets(
        **passwords,
        roles=roles,
        repositories=repositories,
        former_passphrases=_former_passphrases(values),
        generation=generation,
        id=_id(values),
    )


def _former_passphrases(values: Mapping[str, Any]) -> dict[str, dict[int, str]]:
    former = values.get(FORMER) or {}
    for numbered in former.values() if isinstance(former, dict) else [None]:
        pairs = numbered.items() if isinstance(numbered, dict) else [(0, None)]
        # JSON has no numbers as keys.
        if not all(re.fullmatch("[1-9][0-9]*", str(n)) and type(text) is str for n, text in pairs):
            raise ClusterError(
                f"{FORMER} does not contain a number and a text for each passphrase",
                f"Write it as `{FORMER}: {{<repository>: {{1: …}}}}`.",
            )
    return {name: {int(n): text for n, text in each.items()} for name, each in former.items()}


def _id(values: Mapping[str, Any]) -> str:
    text = str(values.get(ID) or "").strip().lower()
    try:
        return text if text in ("", NEW) else str(UUID(text))
    except ValueError:
        raise ClusterError(
            f"{ID} is neither {NEW} nor a UUID",
            'See "Which secrets a cluster uses" in docs/secrets.md.',
        ) from None


def _check_password(what: str, value: Any) -> None:
    if not isinstance(value, str | None):
        raise ClusterError(f"{what} is not text in YAML", "Write a strong value in single quotes.")
    if value is None or PLACEHOLDER.fullmatch(value):
        raise ClusterError(f"{what} is missing or a placeholder", "Set it to a strong value.")
    if value.splitlines() != [value]:
        raise ClusterError(
            f"{what} contains a line break",
            "Write a strong value on one line, in single quotes. YAML's | and > add a line break.",
        )
    if not value.isprintable():
        raise ClusterError(
            f"{what} contains a tab or an invisible character",
            "Type a strong value in single quotes. In double quotes, YAML converts each backslash.",
        )
    if len(value) < SHORTEST:
        raise ClusterError(
            f"{what} is shorter than {SHORTEST} characters", "Set it to a strong value."
        )
    if not all(33 <= ord(character) <= 126 for character in value):
        raise ClusterError(
            f"{what} contains spaces or non-ASCII characters",
            "Use letters, digits and ASCII punctuation. Clients encode the rest differently.",
        )


def check_repositories(repositories: Any) -> None:
    for keys in repositories.values() if isinstance(repositories, dict) else [None]:
        values = keys.values() if isinstance(keys, dict) else [None]
        if not all(isinstance(value, str) and value.strip() for value in values):
            raise ClusterError(
                f"{REPOSITORIES} does not contain a name and a text for each key",
                "Write it as `repositories: {<repository>: {<name>: …}}`.",
            )
    for name, keys in repositories.items():
        if len(keys.get("passphrase", "x" * SHORTEST)) < SHORTEST:
            raise ClusterError(
                f"the passphrase of repository {name} is shorter than {SHORTEST} characters",
                "Set it to a strong value.",
            )
