facts:
  RoleAdditions: []
  RoleLimits: []
noop: nothing to change
