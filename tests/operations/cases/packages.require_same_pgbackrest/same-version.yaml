facts:
  InstalledPackages: {pgbackrest: 2.54-1}
peers:
  pgbackrest:
    InstalledPackages: {pgbackrest: 2.54-1}
noop: the repository host has no other version
