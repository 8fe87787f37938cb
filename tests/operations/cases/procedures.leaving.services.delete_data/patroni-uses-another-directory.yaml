arguments:
  parts: [postgres]
facts:
  MatchingPaths:
    in turn:
    - [/etc/systemd/system/patroni.service.d/pgha.conf, /etc/patroni/config.yml]
    - [/data/pgdata]
  DataDirectory: {managed: false}
noop: there is no data
