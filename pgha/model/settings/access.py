"""Who can log in to PostgreSQL, from where and how."""

from collections.abc import Collection, Iterable, Mapping
from ipaddress import IPv4Network
from typing import Annotated, Literal

from pydantic import AfterValidator, BaseModel, ConfigDict, Field

from pgha.model.errors import ClusterError
from pgha.model.settings.databases import Role, present, with_groups
from pgha.model.settings.parameters import OFF, ON
from pgha.model.settings.types import DatabaseName, RoleName

ALL = "all"


class AccessRule(BaseModel):
    """Which role can log in to which database.

    + networks: from where clients connect to the database hosts directly; without any, clients
      connect through HAProxy, and PostgreSQL sees the address of the HAProxy host
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    role: RoleName = ALL
    database: DatabaseName = ALL
    networks: tuple[IPv4Network, ...] = Field(
        default=(), description='a list of networks without host bits, such as ["10.1.0.0/16"]'
    )
    method: Literal["scram", "cert", "ldap"] = Field("scram", description="scram, cert or ldap")


AccessRules = Annotated[
    tuple[AccessRule, ...],
    Field(description='a list of rules, such as [{"role": "all", "database": "all"}]'),
]


def _with_explicit_tls(options: dict[str, str | int]) -> dict[str, str | int]:
    """Write ldaptls as PostgreSQL reads it.

    For PostgreSQL, only "1" means TLS. With "yes", passwords would cross the network in clear text.
    """
    if "ldaptls" not in options:
        return options
    value = str(options["ldaptls"]).lower()
    if value not in (*ON, *OFF):
        raise ClusterError(
            f"postgresql_ldap.ldaptls cannot be {options['ldaptls']!r}", "Use 1 or 0."
        )
    return options | {"ldaptls": int(value in ON)}


LdapOptions = Annotated[
    dict[str, Annotated[str, Field(pattern=r'^[^"\n]*$')] | int],
    AfterValidator(_with_explicit_tls),
    Field(description='options as in pg_hba.conf, such as {"ldapserver": "ldap.example.com"}'),
]


def rule_error(field: str, value: object) -> ClusterError:
    """Return what is wrong in a rule of `postgresql_access_rules`."""
    fields = AccessRule.model_fields
    if field not in fields:
        problem = f"a rule in postgresql_access_rules cannot contain {field}"
        return ClusterError(problem, f"Use {', '.join(fields)}.")
    return ClusterError(
        f"the {field} of a rule in postgresql_access_rules cannot be {value!r}",
        f"Use {fields[field].description}.",
    )


def check(
    rules: Iterable[AccessRule],
    ldap: LdapOptions,
    roles: Collection[str],
    databases: Collection[str],
) -> None:
    """Raise ClusterError for a rule with an unknown name, or with LDAP but no server."""
    for rule in rules:
        for kind, name, names in (
            ("role", rule.role, roles),
            ("database", rule.database, databases),
        ):
            if name != ALL and name not in names:
                raise ClusterError(
                    f"postgresql_access_rules names the {kind} {name}, which does not exist",
                    f"Add it to postgresql_{kind}s.",
                )
        if rule.method == "ldap" and not ldap:
            raise ClusterError(
                "postgresql_access_rules contains the method ldap, but postgresql_ldap is empty",
                'Set it to the options of pg_hba.conf, such as {"ldapserver": "ldap.example.com"}.',
            )
    if "ldapbindpasswd" in ldap:
        raise ClusterError(
            "postgresql_ldap cannot contain ldapbindpasswd, because settings hold no secrets",
            "Use ldapprefix and ldapsuffix, or a directory that allows anonymous searches.",
        )


def check_expiry(rules: Collection[AccessRule], roles: Mapping[str, Role]) -> None:
    """Raise ClusterError for a role that could still log in after it has expired.

    PostgreSQL applies VALID UNTIL only to passwords of its own.
    """
    for name in (name for name, role in present(roles).items() if role.expires):
        groups = {each for each in with_groups(roles, name) & roles.keys() if not roles[each].login}
        # As in pg_hba.conf, a role's own rules replace those of its groups, and these replace ALL.
        levels = ([r for r in rules if r.role in names] for names in ({name}, groups, {ALL}))
        if others := {rule.method for rule in next(filter(None, levels), [])} - {"scram"}:
            raise ClusterError(
                f"postgresql_roles.{name} cannot expire, because postgresql_access_rules lets it"
                f" log in with {min(others)}",
                'Only passwords expire. Give the role a rule of its own with "method": "scram".',
            )
