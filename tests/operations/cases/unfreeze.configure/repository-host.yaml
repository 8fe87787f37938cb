host: pgbackrest
facts:
  FilesAndUnits: {paths: none}
noop: no service of this host is watched
