host: pgbackrest
facts:
  HostOrigins:
    footprint:
      packages: [postgresql-18]
      accounts: [postgres]
    accounts: [postgres]
  AllPackages: []
  MatchingPaths:
    in turn:
    - []
    - []
    - []
    - [/data/pgbackrest/destroyed-20260301T120000Z]
commands:
- usermod --comment 'owns the backups of a destroyed pgha cluster' postgres
