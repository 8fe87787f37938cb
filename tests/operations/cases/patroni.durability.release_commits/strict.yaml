facts:
  PatroniConfig: {but: {}}
  PatroniStatus: {node1: leader, node2: stopped, node3: stopped}
noop: no commit waits for a missing replica
