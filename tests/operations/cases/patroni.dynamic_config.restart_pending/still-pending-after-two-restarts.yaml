facts:
  PatroniStatus: {node1: leader, node2: streaming pending, node3: streaming}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
refuses:
- node2 still has a pending restart after two restarts
- Look at `patronictl list` and `journalctl -u patroni` there.
logs:
- restarting PostgreSQL on node2
- restarting PostgreSQL on node2
