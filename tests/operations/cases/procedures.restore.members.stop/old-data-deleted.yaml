host: node2
arguments: {role: primary}
facts:
  RestoreProgress: {plan: ours, mark: promoted, has: {data: in production}}
noop: this member already has the restored database
