platform: el8
arguments: {names: [firewalld, patroni]}
facts:
  HeldPackages: [patroni]
noop: already held
