host: node3
facts:
  RestoreProgress: {plan: ours, mark: replaced, has: {data: in archive recovery}}
noop: this member is already running
