facts:
  PatroniStatus:
    in turn:
      - {node1: leader, node2: streaming pending, node3: streaming}
      - {node1: leader, node2: streaming pending, node3: stopped}
refuses: [the state of node3 has changed]
logs: [restarting PostgreSQL on node2]
