facts:
  FilesAndUnits: {paths: desired}
noop: archiving is configured
