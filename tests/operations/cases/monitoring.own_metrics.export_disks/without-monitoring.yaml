facts:
  FilesAndUnits: {paths: none}
noop: nothing reads them
