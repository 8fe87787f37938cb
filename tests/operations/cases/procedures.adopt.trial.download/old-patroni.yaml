arguments: {missing: [patroni, pgbackrest]}
facts:
  AvailablePackages: {but: {patroni: 3.0.2-1}}
refuses: [3.0.2]
