facts:
  InstalledPackages: {pgbackrest: 2.54-1}
peers: {pgbackrest: unreachable}
noop: the repository host has no other version
