arguments: {plan: {target: undo, source: /data/pgdata}}
facts:
  RestoreProgress: {plan: ours, patroni: inactive}
peers:
  node2: {RestoreProgress: {plan: ours, mark: promoted, has: {data: in production}}}
  node3: {RestoreProgress: {plan: ours, patroni: inactive}}
noop: etcd already describes the restored database
