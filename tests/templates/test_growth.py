"""The live page's growth: its queries in Prometheus, and what it makes of their results."""

import json
import re
import shutil
import subprocess

import pytest
import yaml

from pgha.operations.monitoring import server
from tests.support.alerts import PROMTOOL
from tests.support.clusters import cluster_with

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not shutil.which("node"), reason="needs Node.js"),
]
DAY, GB = 86400, 2**30
# A document whose nodes are lists of their children. It has no way to parse HTML.
DOCUMENT = """
const shown = {};
const node = () => Object.assign([], { append: Array.prototype.push, setAttribute() {} });
const document = {
  createElement: node,
  getElementById: (id) => ({
    replaceChildren: (...nodes) => { shown[id] = nodes; },
    content: { firstChild: { cloneNode: () => Object.assign(node(), { firstChild: node() }) } },
  }),
};
"""


def evaluate(expression):
    """Return the value of an expression in the page's script, which has not begun to refresh."""
    page = server.live_page(cluster_with())
    script = page[page.index("<script>") + 8 : page.index("\nrefresh();")]
    script += f"\n(async () => console.log(JSON.stringify(await ({expression}))))();"
    return json.loads(subprocess.check_output(["node"], input=DOCUMENT + script, text=True))


def shown(free=(), trends=(), sizes=()):
    answers = f"{{pgha_disk_free_bytes: {json.dumps(free)}, [TREND]: {json.dumps(trends)},"
    answers += f" [SIZES]: {json.dumps(sizes)}}}"
    return evaluate(f"read = (_, {{query}}) => ({answers})[query], showGrowth().then(() => shown)")


def disks(**values):
    return [
        {"metric": {"host": "node1", "mountpoint": name}, "value": [0, str(value)]}
        for name, value in values.items()
    ]


def test_the_queries_take_a_trend_of_weeks_and_the_sizes_on_the_leader(tmp_path):
    trend, sizes = evaluate("[TREND, SIZES]")
    series = {
        'pgha_disk_used_bytes{host="a", mountpoint="/old"}': "0+100x672",
        'pgha_disk_used_bytes{host="a", mountpoint="/new"}': "_x600 0+100x72",
        'pgha_database_size_bytes{host="a", datname="app"}': "_x672 1",
        'pgha_database_size_bytes{host="b", datname="app"}': "_x672 2",
        'pgha_database_size_bytes{host="b", datname="dropped"}': "_x672 3",
        'patroni_primary{host="a"}': "_x672 1",
        'patroni_primary{host="b"}': "_x672 0",
    }
    expected = {
        f"round({trend})": {"labels": '{host="a", mountpoint="/old"}', "value": 2400},
        sizes: {"labels": '{datname="app"}', "value": 1},
    }
    test = {
        "interval": "1h",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [
            {"expr": query, "eval_time": "28d", "exp_samples": [sample]}
            for query, sample in expected.items()
        ],
    }
    (tmp_path / "test.yml").write_text(yaml.dump({"evaluation_interval": "1d", "tests": [test]}))
    done = subprocess.run([PROMTOOL, "test", "rules", tmp_path / "test.yml"], capture_output=True)
    assert done.returncode == 0, (done.stdout + done.stderr).decode()[-3000:]


def test_the_disk_that_is_full_first_comes_first():
    free = disks(flat=GB, new=GB, shrinks=GB, soon=10 * GB, full=0)
    cards = shown(free, disks(flat=0, shrinks=-GB, soon=GB / 2))["disks"]
    assert [" | ".join(text for (text,) in card) for card in cards] == [
        "full on node1 | full | ",
        "soon on node1 | full in 20 days | 10.0 GB free, +512.0 MB a day",
        "flat on node1 | not full for years | 1.0 GB free, +0 B a day",
        "new on node1 | no trend before 7 days of metrics | 1.0 GB free",
        "shrinks on node1 | not full for years | 1.0 GB free, \N{MINUS SIGN}1.0 GB a day",
    ]


def test_the_largest_database_comes_first_and_its_name_is_text():
    history = {"small": [GB, GB], "<b>large": [GB, 3 * GB], "dropped": [9 * GB]}
    sizes = [
        {"metric": {"datname": name}, "values": [[DAY * n, str(v)] for n, v in enumerate(values)]}
        for name, values in history.items()
    ]
    rows = [name + size + change for name, size, _, change, _ in shown(sizes=sizes)["sizes"]]
    assert rows == [["<b>large", "3.0 GB", "+2.0 GB"], ["small", "1.0 GB", "+0 B"]]
    assert not re.search("innerHTML|insertAdjacentHTML", server.live_page(cluster_with()))


def test_a_new_cluster_has_no_growth_yet():
    assert shown() == {"disks": [], "sizes": []}
