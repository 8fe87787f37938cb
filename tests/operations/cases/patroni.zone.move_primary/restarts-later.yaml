cluster: {cluster_primary_zone: b, data: {node2: {zone: b}}}
options: {restarts: later}
noop: the primary stays where it is
