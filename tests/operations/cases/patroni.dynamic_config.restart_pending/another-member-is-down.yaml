facts:
  PatroniStatus: {node1: leader, node2: streaming pending, node3: stopped}
refuses:
- cannot restart PostgreSQL on node2 while node3 is not healthy
- Repair node3 first, then run this again.
