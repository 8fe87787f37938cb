facts:
  InstalledPackages: {pgbackrest: 2.54-1}
peers:
  pgbackrest:
    InstalledPackages: {pgbackrest: 2.55-1}
refuses:
- pgBackRest is 2.54-1 on node1 and 2.55-1 on pgbackrest
- Install the same version on all hosts. See "pgBackRest differs between hosts" in docs/upgrades.md.
