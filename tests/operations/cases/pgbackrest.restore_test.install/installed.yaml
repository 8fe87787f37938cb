host: pgbackrest
facts:
  FilesAndUnits: {paths: desired}
noop: already installed
