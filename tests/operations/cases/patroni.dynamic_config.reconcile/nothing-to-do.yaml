facts:
  PatroniConfig: {}
noop: the dynamic configuration is up to date
