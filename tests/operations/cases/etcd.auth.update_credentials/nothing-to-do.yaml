facts:
  FilesAndUnits: {paths: desired}
noop: credentials are up to date
