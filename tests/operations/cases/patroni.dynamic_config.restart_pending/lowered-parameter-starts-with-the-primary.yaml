# No standby may have a lower max_connections than its primary. So the primary restarts in place first.
facts:
  PatroniStatus:
    in turn:
      - {node1: leader pending lowers, node2: streaming pending only_lowers, node3: streaming pending lowers}
      - {node1: leader pending lowers, node2: streaming pending only_lowers, node3: streaming pending lowers}
      - {node1: leader pending lowers, node2: streaming pending only_lowers, node3: streaming}
      - {node1: leader pending lowers, node2: streaming pending only_lowers, node3: streaming}
      - {node1: leader pending lowers, node2: streaming pending only_lowers, node3: streaming}
      - {node1: leader, node2: streaming pending only_lowers, node3: streaming}
      - {node1: leader, node2: streaming pending only_lowers, node3: streaming}
      - {node1: leader, node2: streaming pending only_lowers, node3: streaming}
      - {node1: leader, node2: streaming, node3: streaming}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node3
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node1
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
logs:
- restarting PostgreSQL on node3
- restarting PostgreSQL on node1
- restarting PostgreSQL on node2
