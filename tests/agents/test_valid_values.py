"""With each valid value of Patroni, a failover works as well as with Patroni alone."""

import json
from itertools import product

import pytest

from pgha.model.postgres.patroni_config import dynamic_configuration
from tests.defects import values
from tests.defects.election import OLD, Cluster
from tests.defects.values import VALUES
from tests.support.clusters import cluster_with

pytestmark = pytest.mark.slow
DEPLOYED = dynamic_configuration(cluster_with())


def clusters(value):
    """Yield the dynamic configuration and the tags of clusters that have this value somewhere."""
    for size in (2, 3, 5):
        names = [f"node{number + 1}" for number in range(size)]
        config = DEPLOYED | {"synchronous_node_count": max(1, (size - 1) // 2)}
        new = json.loads(value.manner)
        if value.kind == "value":
            section, _, key = value.name.rpartition(".")
            change = {section: config[section] | {key: new}} if section else {key: new}
            yield config | change, {name: {} for name in names}
            continue
        new = {values.PRIMARY: OLD, values.REPLICA: names[-2]}.get(new, new)
        for tagged in (names[:1], names[-1:], names[1:]):
            tagged = [name for name in tagged if name != new]  # none streams from itself
            yield config, {name: {value.name: new} if name in tagged else {} for name in names}


def outcome(config, tags, ahead, has_gate):
    """Return whether there is a new primary, and how many replicas stream again."""
    cluster = Cluster(config, tags, has_gate)
    return bool(cluster.fail_over(ahead)), len(cluster.streaming())


def test_the_list_has_the_keys_that_matter_most():
    names = {value.name for value in VALUES}
    assert {"synchronous_mode", "check_timeline", "pause", "nosync", "replicatefrom"} <= names


def test_the_deployed_values_allow_a_failover():
    tags = {name: dict[str, object]() for name in (OLD, "node2", "node3")}
    assert outcome(DEPLOYED, tags, "node3", has_gate=True) == (True, 1)
    assert outcome(DEPLOYED | {"pause": True}, tags, "node3", has_gate=True) == (False, 0)


@pytest.mark.parametrize("value", VALUES, ids=str)
def test_the_gate_costs_no_failover_and_no_replica(value):
    for (config, tags), ahead in product(clusters(value), ("node2", "node3", "node5")):
        if ahead in tags:
            with_gate, alone = (outcome(config, tags, ahead, each) for each in (True, False))
            assert with_gate == alone, (tags, ahead)
