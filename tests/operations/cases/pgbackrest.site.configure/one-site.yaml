facts:
  FilesAndUnits: {paths: none}
noop: there is no other site
