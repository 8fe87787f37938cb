platform: el8
facts:
  PatroniStatus:
    in turn:
      - {node1: leader, node2: streaming pending, node3: streaming}
      - {node1: leader, node2: streaming, node3: streaming}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/patroni.yml restart --force pgha node2
logs:
- restarting PostgreSQL on node2
