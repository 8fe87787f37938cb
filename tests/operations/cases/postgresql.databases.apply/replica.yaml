facts:
  ServerObjects: replica
noop: replicated from the primary
