host: node3
facts:
  RestoreProgress: {plan: ours}
noop: runs only on node2
