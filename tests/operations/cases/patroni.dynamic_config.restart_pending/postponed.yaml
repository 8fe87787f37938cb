options: {restarts: later}
facts:
  PatroniStatus: {node1: leader pending, node2: streaming, node3: streaming pending}
logs: ["postponed: the restart of PostgreSQL on node1, node3"]
noop: this run restarts no member
