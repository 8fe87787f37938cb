facts:
  PatroniConfig: {but: {}}
noop: it is not suspended
