host: node3
arguments: {role: primary}
facts:
  RestoreProgress: {plan: ours, has: {data: in archive recovery, aside: shut down in recovery}}
noop: this member already has the restored database
