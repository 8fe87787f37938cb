# For example because the backup failed. The cluster has a primary, and keeps it.
arguments: {role: primary, plan: {target: undo, source: /data/pgdata}}
peers:
  node2: {RestoreProgress: {plan: ours, mark: promoted, has: {data: in production}}}
facts:
  RestoreProgress: {plan: ours, has: {data: in production}}
noop: this member already has the restored database
