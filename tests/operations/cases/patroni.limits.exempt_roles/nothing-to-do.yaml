facts:
  RoleLimits: []
noop: nothing to change
