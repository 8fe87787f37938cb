facts:
  FilesAndUnits: {paths: none}
noop: this host takes no backups
