executing: false
facts:
  PatroniConfig: null
noop: there is no dynamic configuration yet
