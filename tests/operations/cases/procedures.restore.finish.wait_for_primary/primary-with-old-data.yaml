host: node2
facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
peers:
  node1: {RestoreProgress: {plan: ours, has: {data: in production}}}
refuses:
- waiting for a primary
