"""Each kind of valid value of Patroni's dynamic configuration and tags, from Patroni's own code."""

import inspect
import json
import re
from collections.abc import Iterator
from pathlib import Path

from patroni import validator

from tests.defects.inputs import Defect

PRIMARY, REPLICA = "the primary", "another replica"
LARGE = 600
# They do not concern an election, or need a second site: tests/e2e/sites has that.
LEFT_OUT = ("postgresql.parameters", "standby_cluster")
# From the reference: the validator has a function for one, and accepts any text for the other.
MORE: dict[str, list[object]] = {
    "synchronous_mode": [True, False, "on", "off", "quorum", "Quorum"],
    "replicatefrom": [PRIMARY, REPLICA, "no member"],
}


def _rules(schema, prefix="") -> Iterator[tuple[str, object]]:
    """Yield each key of a part of the validator's schema, and the rule for its values."""
    for key, rule in schema.items():
        name = prefix + str(getattr(key, "name", key))
        if isinstance(rule, validator.Case):  # keys that exclude each other
            yield from _rules(rule._schema, prefix)
        elif name in LEFT_OUT or isinstance(rule, list):  # a list has lines, as for pg_hba.conf
            continue
        elif isinstance(rule, dict):
            yield from _rules(rule, f"{name}.")
        else:
            yield name, rule


def _read_by_code() -> dict[str, object]:
    """Return the keys that Patroni reads. Its validator does not have all of them."""
    folder = Path(inspect.getfile(validator)).parent
    code = "".join((folder / name).read_text() for name in ("global_config.py", "ha.py"))
    numbers = re.findall(r"get_int\('(\w+)'", code)
    modes = re.findall(r"check_mode\('(\w+)'", code)
    return dict.fromkeys(numbers, validator.IntValidator(min=0)) | dict.fromkeys(modes, bool)


def _values(kind: str, name: str, rule) -> list[object]:
    values: list[object] = []
    if rule is bool:
        values = [True, False] if kind == "tag" else [True, False, "on", "off"]
    elif isinstance(rule, validator.IntValidator):
        values = [rule.min, rule.min + 1, rule.min + 2, LARGE, str(rule.min + 1)]
    values += MORE.get(name, ())
    assert values, f"Patroni has a new kind of value in {name}"
    return values


def _all() -> Iterator[Defect]:
    parts = {getattr(key, "name", key): part for key, part in validator.schema.validator.items()}
    dynamic = _read_by_code() | dict(_rules(parts["bootstrap"]["dcs"]))
    for kind, rules in (("value", dynamic), ("tag", dict(_rules(parts["tags"])))):
        for name, rule in sorted(rules.items()):
            yield from (Defect(kind, name, json.dumps(v)) for v in _values(kind, name, rule))


VALUES = [*_all()]
"""Each `manner` is a value in JSON."""
