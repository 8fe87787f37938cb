"""The settings: their types and limits, one model per component."""

from dataclasses import dataclass, fields

from pgha.model.settings import backups, components
from pgha.model.settings.options import Options
from pgha.model.settings.types import Component, is_text


@dataclass(frozen=True, kw_only=True)
class Settings:
    general: components.General
    tls: components.Tls
    packages: components.Packages
    etcd: components.Etcd
    patroni: components.Patroni
    postgresql: components.Postgresql
    haproxy: components.Haproxy
    pgbouncer: components.Pgbouncer
    pgbackrest: backups.Pgbackrest
    clone: backups.Clone
    monitoring: components.Monitoring
    verify: components.Verify


COMPONENTS: dict[str, type[Component]] = {
    field.name: field.type for field in fields(Settings) if isinstance(field.type, type)
}
# By the full name of a setting.
EFFECTS = {
    name: effect for model in COMPONENTS.values() for name, effect in model.effects().items()
}
# Settings that belong to no component.
HOST_NAMES = frozenset({"address", "zone", "replica_for", "replica_delay"})
OTHER_NAMES = HOST_NAMES | {"secrets_file", "secrets_command", "secrets_store_command"}
KNOWN_NAMES = OTHER_NAMES | Options.model_fields.keys()
KNOWN_NAMES |= {c.prefix + name for c in COMPONENTS.values() for name in c.model_fields}
# The options and settings whose values are text, even if they look like a number.
TEXT_NAMES = OTHER_NAMES - {"replica_delay"} | {
    model.prefix + name
    for model in (COMPONENTS | {"options": Options}).values()
    for name, field in model.model_fields.items()
    if is_text(field.annotation)
}
