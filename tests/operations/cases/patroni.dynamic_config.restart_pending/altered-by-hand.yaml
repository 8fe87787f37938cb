# Patroni starts PostgreSQL with its own max_connections, so a restart would change nothing.
facts:
  PatroniStatus: {node1: "leader pending=max_connections", node2: streaming, node3: streaming}
  AlteredParameters: [max_connections]
logs:
- "not restarting PostgreSQL for a parameter that ALTER SYSTEM has set: max_connections on node1"
noop: nothing to restart
