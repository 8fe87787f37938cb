host: node2
facts:
  RestoreProgress: {plan: ours, mark: reached with 20260301-010000F}
noop: already recovered to the target
