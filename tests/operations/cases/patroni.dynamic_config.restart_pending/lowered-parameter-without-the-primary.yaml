active: [node2]
facts:
  PatroniStatus: {node1: leader pending lowers, node2: streaming pending only_lowers, node3: streaming}
refuses:
- cannot lower the parameters of node2 before those of the primary, node1
- Run this again without --limit.
