facts:
  HostOrigins:
    footprint:
      packages: [postgresql-18]
  AllPackages: [postgresql-18]
  MatchingPaths:
    in turn:
    - []
    - [/etc/postgresql/18/main/postgresql.conf]
    - []
  HeldPackages: []
  DivertedFiles: []
noop: there are none
