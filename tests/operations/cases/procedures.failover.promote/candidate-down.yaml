arguments: {candidate: node3}
facts:
  PatroniStatus: {node1: replaying replayed=7, node2: unreachable, node3: unreachable}
refuses: ["PostgreSQL does not run on node3", "Candidates are node1."]
