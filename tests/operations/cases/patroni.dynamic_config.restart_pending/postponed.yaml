options: {restarts: later}
facts:
  PatroniStatus: {node1: leader pending, node2: streaming, node3: streaming pending}
logs: ["postponed: node1, node3 need a restart of PostgreSQL"]
noop: this run restarts no member
