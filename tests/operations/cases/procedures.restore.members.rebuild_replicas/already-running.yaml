host: node3
facts:
  RestoreProgress: {plan: ours, has: {data: in archive recovery, aside: shut down in recovery}}
noop: this member is already running
