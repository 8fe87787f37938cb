"""`pgha why` looks for messages that pgha's own programs really print.

The patterns are not derived from these programs, since journals also have lines of older versions.
"""

import re

import pytest

from pgha.model.diagnosis.why.events import NAME, Kind
from tests.support.clusters import ROOT

PRINTERS = (
    "pgha/agents/early_failover/*.py", "operations/procedures/takeover.py",
    "templates/patroni/pgha-pg-rewind.j2", "templates/unfreeze/pgha-unfreeze.j2",
)  # fmt: skip
CODE = "".join(path.read_text() for pattern in PRINTERS for path in ROOT.glob(pattern))
# Without comments and docstrings, which often repeat a message.
TEXT = re.sub(r'(?m)^ *(#.*|"""(?s:.*?)""")$', "", CODE)
OWN = [k for k in Kind if k.source in ("gate", "rewind", "unfreeze") or "promotion " in k.pattern]
OF_EARLIER_VERSIONS = {"pgha-early-failover.service does not answer"}


@pytest.mark.parametrize("kind", OWN, ids=lambda kind: kind.name)
def test_the_words_of_a_pattern_are_in_a_program(kind):
    pattern = kind.pattern.replace(NAME, "|").replace("promotion ", "promotion|")
    phrases = {each.strip() for each in re.split(r"\[.*?\]|\\\w|[()|+?:]", pattern)}
    assert [each for each in phrases - OF_EARLIER_VERSIONS if each not in TEXT] == []
