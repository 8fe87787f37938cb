facts:
  FilesAndUnits: {paths: none}
noop: there are none
