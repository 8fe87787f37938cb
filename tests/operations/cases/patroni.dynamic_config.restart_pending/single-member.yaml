cluster: {groups: {node2: [], node3: []}}
facts:
  PatroniStatus:
    in turn:
      - {node1: leader pending}
      - {node1: leader}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node1
logs:
- restarting PostgreSQL on node1
