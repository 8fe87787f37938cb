host: node2
facts:
  RestoreProgress: {plan: ours, mark: promoted, patroni: inactive, has: {data: shut down, restored: shut down}}
noop: already promoted
