"""The alerts of a cluster with the default settings."""

import yaml

from operations.monitoring import server
from tests.support.clusters import cluster_with

RULES = server.alerts(cluster_with())
ALERTS = [rule for group in yaml.safe_load(RULES)["groups"] for rule in group["rules"]]
