facts:
  InstalledPackages: {pgbackrest: 2.54-1}
peers:
  pgbackrest:
    InstalledPackages: {pgbackrest: 2.54-1}
noop: pgBackRest is 2.54-1 here and 2.54-1 on the repository host
