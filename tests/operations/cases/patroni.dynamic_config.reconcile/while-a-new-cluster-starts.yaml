facts:
  PatroniConfig:
    in turn: [null, null, {}]
noop: the dynamic configuration is up to date
