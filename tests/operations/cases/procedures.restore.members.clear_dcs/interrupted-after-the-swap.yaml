facts:
  RestoreProgress: {plan: ours, patroni: inactive}
peers:
  node2: {RestoreProgress: {plan: ours, has: {data: in production, aside: shut down}}}
  node3: {RestoreProgress: {plan: ours, patroni: inactive}}
noop: etcd already describes the restored database
