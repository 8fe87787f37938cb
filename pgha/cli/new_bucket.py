"""The questions of `pgha new` about a bucket: where it is, and its keys."""

from collections.abc import Mapping
from pathlib import Path

import click
import yaml
from pydantic import ValidationError

from pgha.model.errors import ClusterError
from pgha.model.secrets import REPOSITORIES, store
from pgha.model.settings.repositories import MAIN, repository_error
from pgha.model.settings.stores import BUCKETS

# By the scheme of a URL: the type, and the settings that the URL has before its path.
SCHEMES = {"s3": ("s3", "bucket"), "gs": ("gcs", "bucket"), "azure": ("azure", "account container")}
FORMS = "s3://BUCKET/PATH, azure://ACCOUNT/CONTAINER/PATH or gs://BUCKET/PATH"


def describe(url: str, given: Mapping[str, str | None], asks: bool) -> dict[str, str]:
    """Return pgbackrest_bucket for a URL, with the options --region and --endpoint."""
    scheme, _, rest = url.partition("://")
    kind, fields = SCHEMES.get(scheme.lower(), ("", ""))
    names, parts = fields.split(), [part for part in rest.split("/") if part]
    if not kind or len(parts) < len(names):
        raise ClusterError(f"{url} is not a bucket", f"Use {FORMS}. The server is the --endpoint.")
    path = "/".join(parts[len(names) :]) or "pgha"
    bucket = {"type": kind, **dict(zip(names, parts, strict=False)), "path": f"/{path}"}

    def answer(key: str, default: str) -> str:
        typed = given.get(key) or (asks and click.prompt(key.capitalize(), default, err=True))
        return str(typed or default).strip().removeprefix("https://").rstrip("/")

    if kind == "s3":
        bucket["region"] = answer("region", "us-east-1")
        bucket["endpoint"] = answer("endpoint", f"s3.{bucket['region']}.amazonaws.com")
        # No certificate covers a bucket with dots as part of the server's name.
        if not bucket["endpoint"].endswith(".amazonaws.com") or "." in bucket["bucket"]:
            bucket["uri_style"] = "path"
    elif given.get("endpoint"):
        bucket["endpoint"] = answer("endpoint", "")
    if asks and click.confirm("Do the hosts have a role for it, instead of keys?", err=True):
        bucket["key_type"] = "auto"
    elif kind == "azure":
        bucket["key_type"] = "sas"  # a deploy refuses the account's key, which cannot be limited
    try:
        BUCKETS[kind].model_validate(bucket)
    except ValidationError as error:
        first = error.errors()[0]
        raise repository_error({**first, "loc": ("bucket", kind, *first["loc"])}) from None
    return bucket


def write_keys(bucket: Mapping[str, str], path: Path, asks: bool) -> list[Path]:
    """Begin the secrets file, unless there is one. Returns it if it was written."""
    model = BUCKETS[bucket["type"]].model_validate(bucket)
    keys = dict.fromkeys([*model.keys, *model.key_files], "")
    if path.exists() or not keys:
        return []
    if bucket.get("key_type") == "sas":
        click.echo("The key must be a SAS of the container, with the permissions rcwdl.", err=True)
    if asks:
        for name in model.keys:
            question = f"The bucket's {name}, or nothing to add it later"
            typed = click.prompt(question, "", hide_input=True, show_default=False, err=True)
            keys[name] = typed.strip()
    header = "# The keys of the bucket. The first deploy adds the other secrets.\n"
    store.write_private(path, header + yaml.safe_dump({REPOSITORIES: {MAIN: keys}}))
    if not all(keys.values()):
        click.echo(f"Add the bucket's {' and '.join(keys)} to {path}.", err=True)
    return [path]
