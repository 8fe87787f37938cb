facts:
  AppliedConfiguration:
    in turn:
      - {waiting: [max_connections]}
      - {waiting: [max_connections]}
      - {waiting: [max_connections], flagged: true}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml reload --force pgha node1
logs:
- it has missed that a restart is pending (max_connections)
