host: node2
facts:
  RestoreProgress: {plan: ours, mark: promoted, has: {data: in production}}
noop: the restored database is already running
