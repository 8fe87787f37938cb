arguments:
  names: [patroni]
  missing: []
facts:
  FilesAndUnits: {paths: none}
  HostOrigins:
    footprint:
      packages: [patroni]
    accounts: [postgres]
noop: already recorded
