facts:
  FilesAndUnits: {paths: none}
noop: Patroni keeps the slots usable
