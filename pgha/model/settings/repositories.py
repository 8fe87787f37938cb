"""Backup repositories: a store, with a retention and schedules."""

from collections.abc import Mapping
from typing import Annotated, Literal, get_args

from pydantic import Field
from pydantic_core import ErrorDetails

from pgha.model.errors import ClusterError
from pgha.model.settings.schedules import Calendar, OptionalCalendar
from pgha.model.settings.stores import (
    BUCKETS,
    AzureStore,
    GcsStore,
    Options,
    S3Store,
    SftpStore,
    Store,
)
from pgha.model.settings.types import AbsolutePath


class Repository(Store):
    """Settings that repositories of all types have."""

    name: str = Field(
        pattern=r"^[a-z][a-z0-9]{0,19}$",
        description="up to 20 lower-case letters and digits, with a letter first",
    )
    retention_days: int = Field(ge=1, le=9999, description="1 to 9999 days")
    full_schedule: Calendar
    diff_schedule: OptionalCalendar = ""
    incr_schedule: OptionalCalendar = ""
    verify_schedule: OptionalCalendar = "Wed 03:00"
    max_backup_age_hours: int | None = Field(
        default=None, ge=1, description="1 hour or more, or None for verify_max_backup_age_hours"
    )

    @property
    def schedules(self) -> dict[str, str]:
        """The schedule of each type of backup that is taken."""
        schedules = {
            "full": self.full_schedule,
            "diff": self.diff_schedule,
            "incr": self.incr_schedule,
        }
        return {kind: schedule for kind, schedule in schedules.items() if schedule}


class Posix(Repository):
    """A directory on the repository host, which can be a network mount."""

    type: Literal["posix"] = "posix"
    path: AbsolutePath

    def options(self) -> Options:
        return {"path": self.path}


class Sftp(SftpStore, Repository):
    """A repository on a host that needs only sshd."""


class Metered(Repository):
    """A repository in the cloud, where reading costs money: it is verified only on request."""

    verify_schedule: OptionalCalendar = ""


class S3(S3Store, Metered):
    """A repository in S3."""


class Azure(AzureStore, Metered):
    """A repository in Azure Blob Storage."""


class Gcs(GcsStore, Metered):
    """A repository in Google Cloud Storage."""


TYPES = dict[str, type[Repository]](posix=Posix, sftp=Sftp, s3=S3, azure=Azure, gcs=Gcs)
AnyRepository = Annotated[Posix | Sftp | S3 | Azure | Gcs, Field(discriminator="type")]
# The name of the repository in pgbackrest_repository_path or pgbackrest_bucket.
MAIN = "main"


def repository_error(error: ErrorDetails) -> ClusterError:
    """Return what is wrong in the settings of a repository, without values that may be secret."""
    setting, *path = error["loc"]
    types: Mapping[str, type[Store]]
    if setting == "repositories":
        repository, types = f"pgbackrest_repositories[{path.pop(0)}]", TYPES
    elif setting == "bucket":
        repository, types = "pgbackrest_bucket", BUCKETS
    else:
        repository, types, path = "clone_source.store", {**BUCKETS, "sftp": SftpStore}, path[2:]
    if len(path) < 2 or path[0] not in types:
        return ClusterError(f"{repository} has no known type", f"Types are {', '.join(types)}.")
    kind, name = map(str, path[:2])
    fields = types[kind].model_fields
    if error["type"] == "extra_forbidden":
        return ClusterError(
            f"{repository} has {name}, which does not exist for type {kind}",
            f"Use {', '.join(fields)}. Keys and passphrases belong in the secrets file.",
        )
    field = fields[name]
    description = field.description or " or ".join(map(str, get_args(field.annotation)))
    if error["type"] == "missing":
        return ClusterError(f"{repository} has no {name}", f"Add it: {description}.")
    return ClusterError(f"{repository}.{name} cannot be {error['input']!r}", f"Use {description}.")
