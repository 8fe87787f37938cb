arguments:
  names: []
noop: there are no updates
