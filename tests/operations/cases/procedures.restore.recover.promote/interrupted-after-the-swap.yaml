host: node2
facts:
  RestoreProgress: {plan: ours, has: {data: in production, aside: shut down}}
noop: already promoted
