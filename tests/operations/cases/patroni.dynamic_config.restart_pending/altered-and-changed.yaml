# This deploy has changed shared_buffers.
facts:
  PatroniStatus:
    in turn:
      - {node1: leader, node2: "streaming pending=max_connections,shared_buffers", node3: streaming}
      - {node1: leader, node2: "streaming pending=max_connections", node3: streaming}
peers:
  node2: {AlteredParameters: [max_connections]}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
logs:
- restarting PostgreSQL on node2
- "not restarting PostgreSQL for a parameter that ALTER SYSTEM has set: max_connections on node2"
