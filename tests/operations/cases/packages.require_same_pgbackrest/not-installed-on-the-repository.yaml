facts:
  InstalledPackages: {pgbackrest: 2.54-1}
peers:
  pgbackrest:
    InstalledPackages: {}
noop: pgBackRest is 2.54-1 here and unknown on the repository host
