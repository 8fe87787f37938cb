cluster:
  groups: {node4: [postgres]}
active: [node1, node2, node3, haproxy]
facts:
  PatroniStatus: {node1: leader, node2: streaming pending, node3: streaming, node4: unreachable}
refuses: [cannot restart PostgreSQL while node4 is not healthy, anyway=yes]
