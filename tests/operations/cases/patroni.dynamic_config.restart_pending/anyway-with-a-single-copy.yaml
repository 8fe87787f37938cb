options: {anyway: "yes"}
active: [node1, node2, haproxy]
facts:
  PatroniStatus: {node1: leader, node2: streaming pending, node3: unreachable}
refuses: [cannot restart PostgreSQL on node2 while node3 is not healthy]
