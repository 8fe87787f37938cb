# The run was interrupted after the replicas had been re-created.
host: node2
facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
peers:
  node1: {RestoreProgress: {plan: ours, has: {data: in production, aside: shut down}}}
noop: the restored database has a primary
