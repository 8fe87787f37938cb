arguments:
  parts: [postgres]
facts:
  MatchingPaths:
    in turn:
    - []
    - [/data/pgdata]
  DataDirectory: {managed: true}
noop: there is no data
