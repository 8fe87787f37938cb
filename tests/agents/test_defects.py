"""No defect of its inputs ends the gate, blocks a safe promotion, or harms a healthy primary."""

import ast
import json
import re
import subprocess
import sys

import pytest

from pgha.agents.common import keys, origin
from pgha.agents.early_failover import gate, votes
from pgha.agents.site_guard import protocol
from tests.defects.inputs import INPUTS, OF_SITE_GUARD
from tests.support.clusters import ROOT

pytestmark = pytest.mark.slow

SOURCES = [*(ROOT / "pgha/agents/early_failover").glob("*.py"), ROOT / "pgha/agents/common/keys.py"]
IN_DATA = {origin.LABEL, origin.GOAL, origin.REWINDING}


def test_the_service_survives_each_defect():
    command = [sys.executable, "-m", "tests.defects.alone"]
    results = json.loads(subprocess.check_output(command, cwd=ROOT))
    assert len(results) > 150
    assert {defect: problem for defect, problem in results.items() if problem} == {}


def text_of(node):
    """Return a string of the code, with {} for each value in it; "" for anything else."""
    if isinstance(node, ast.JoinedStr):
        return "".join(text_of(part) or "{}" for part in node.values)
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""


def inputs_in(source):
    """Yield the paths, programs, keys and fields of the dynamic configuration that code names."""
    tree, constants = ast.parse(source), vars(keys) | vars(votes) | vars(gate) | vars(protocol)
    parts = {
        id(p) for each in ast.walk(tree) if isinstance(each, ast.JoinedStr) for p in each.values
    }
    for node in ast.walk(tree):
        text = "" if id(node) in parts else text_of(node)
        if re.fullmatch(r"/(dev|etc|proc|run|sys|tmp|usr|var)\S*|lib\w+\.so\S*", text):
            yield text
        if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Div):
            yield text_of(node.right)
    yield from re.findall(r'(?:_run\(|command = \[|subprocess\.\w+\(\[)"([\w-]+)"', source)
    yield from re.findall(r"bin_dir}/(\w+)", source)
    for name in re.findall(r'config(?:\(\))?\.get\("?(\w+)', source):
        yield constants[name] if name.isupper() else name
    for name in re.findall(r'(?:keys\[|self\[|documents?\()([A-Z_]+|"[^"]+")', source):
        yield constants.get(name, name)


def test_each_input_of_the_code_is_listed():
    used = {name for path in SOURCES for name in inputs_in(path.read_text()) if name} | IN_DATA
    assert {"pg_waldump", "ss", "ttl", "gate/reports/", "/proc/net/tcp", "pg_tblspc"} <= used
    assert used - {name for names in INPUTS.values() for name in names} == set()


def test_each_input_of_the_site_guard_is_listed():
    sources = (ROOT / "pgha/agents/site_guard").glob("*.py")
    used = {name for path in sources for name in inputs_in(path.read_text()) if name}
    listed = {name for names in OF_SITE_GUARD.values() for name in names}
    assert {"pg_ctl", "ttl", "pgha_site", "lag.json"} <= used
    assert used - listed - {name.rpartition("/")[2] for name in listed} == set()
