"""Types that several settings share.

A description completes the hint "Use …." that refuses an invalid value.
"""

from enum import StrEnum
from types import NoneType, UnionType
from typing import Annotated, Any, ClassVar, Union, get_args, get_origin

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, TypeAdapter, ValidationError


class Effect(StrEnum):
    """How a changed setting takes effect on a running cluster; a deploy's plan prints the text."""

    LATER = "affects no running service"
    RELOAD = "reloads services; sessions continue"
    ADDRESS = "moves clients to a new port or address; their sessions may end"
    OBJECTS = "creates or changes roles and databases; sessions continue"
    ETCD = "restarts etcd, one member at a time"
    PARAMETERS = (
        "reloads PostgreSQL; for some parameters, restarts it, one member at a time and with one"
        " switchover"
    )
    PRIMARY = "moves the primary if it is in another zone, with one switchover"
    NEXT_START = "takes effect when PostgreSQL next starts with Patroni's service"
    CONFIRMED = "changes where backups are stored, and copies none"
    FIXED = "is refused"


Port = Annotated[
    int, Field(strict=True, ge=1, le=65535, description="a port from 1 to 65535, without quotes")
]
# At least two levels, and none begins with a dot. This excludes /data, /etc and /data/../etc.
AbsolutePath = Annotated[
    str,
    Field(
        pattern=r"^(/[A-Za-z0-9_-][A-Za-z0-9._-]*){2,}$",
        description="an absolute path with at least two levels",
    ),
]
IDENTIFIER = "up to 63 lower-case letters, digits and underscores, with no digit first"
Identifier = Annotated[str, Field(pattern=r"^[a-z_][a-z0-9_]{0,62}$", description=IDENTIFIER)]
# With these characters, no name needs quotes in pg_hba.conf, PgBouncer's file, URLs and the shell.
DATABASE_NAME = (
    "up to 63 letters, digits and the characters _ . -, beginning with a letter or digit"
)
DatabaseName = Annotated[
    str, Field(pattern=r"^[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}$", description=DATABASE_NAME)
]
ROLE_NAME = "up to 63 letters, digits and the characters _ . - @, with none of . - @ first"
RoleName = Annotated[
    str, Field(pattern=r"^[A-Za-z0-9_][A-Za-z0-9_.@-]{0,62}$", description=ROLE_NAME)
]
Package = Annotated[
    str, Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9.+_-]*$", description="the name of a package")
]
DnsName = Annotated[
    str,
    Field(
        pattern=r"^(\*\.)?[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$",
        description="a DNS name in lower case, such as db.example.com",
    ),
]
Url = Annotated[
    str,
    Field(
        pattern=r"^https?://\S+[^/]$", description="an http or https URL without a slash at the end"
    ),
]
RepositoryUrl = Annotated[
    str,
    Field(
        pattern=r"^(https?|file)://\S+[^/]$",
        description="an http, https or file URL without a slash at the end",
    ),
]


def zone_name(value: object) -> str:
    """Return a zone as it is compared. Some clouds number their zones."""
    return str(value).strip().lower()


Zone = Annotated[str, Field(coerce_numbers_to_str=True), AfterValidator(zone_name)]


class Component(BaseModel):
    """The settings whose names start with `prefix`, read from the hosts of `group` ("" is all).

    A changed setting has the class's `effect`, unless the setting is annotated with another one.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)
    prefix: ClassVar[str]
    group: ClassVar[str]
    effect: ClassVar[Effect]

    def __init_subclass__(
        cls, *, prefix: str, group: str = "", effect: Effect = Effect.LATER
    ) -> None:
        cls.prefix, cls.group, cls.effect = prefix, group, effect

    @classmethod
    def effects(cls) -> dict[str, Effect]:
        """Return the effect of each setting, by its full name."""
        return {
            cls.prefix + name: next(
                (e for e in field.metadata if isinstance(e, Effect)), cls.effect
            )
            for name, field in cls.model_fields.items()
        }


def accepts(kind: Any, name: str) -> bool:
    """Return whether the settings accept a name."""
    try:
        TypeAdapter(kind).validate_python(name)
    except ValidationError:
        return False
    return True


def is_text(kind: Any) -> bool:
    """Return whether each value of a type is text, or None."""
    if get_origin(kind) is Annotated:
        return is_text(get_args(kind)[0])
    if get_origin(kind) in (Union, UnionType):
        return all(is_text(each) for each in get_args(kind))
    return kind in (str, NoneType)
