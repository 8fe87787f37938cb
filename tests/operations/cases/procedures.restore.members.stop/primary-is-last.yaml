arguments: {role: replicas}
facts:
  RestoreProgress: {plan: ours}
noop: the primary is stopped last
