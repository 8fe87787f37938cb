platform: el8
facts:
  AppliedConfiguration:
    in turn:
      - {waiting: [max_connections, wal_level]}
      - {}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/patroni.yml reload --force pgha node1
logs:
- it has missed that a restart is pending (max_connections, wal_level)
