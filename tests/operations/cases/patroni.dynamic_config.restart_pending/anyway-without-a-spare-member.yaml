cluster:
  groups: {node4: [postgres]}
options: {anyway: "yes"}
active: [node1, node2, node3, haproxy]
facts:
  PatroniStatus:
    in turn:
      - {node1: leader, node2: streaming pending, node3: streaming, node4: unreachable}
      - {node1: leader, node2: streaming, node3: streaming}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
logs:
- restarting PostgreSQL on node2
