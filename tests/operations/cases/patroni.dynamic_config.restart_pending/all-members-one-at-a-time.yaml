facts:
  PatroniConfig: {}
  PatroniStatus:
    in turn:
      - {node1: leader pending, node2: streaming pending, node3: streaming pending}
      - {node1: leader pending, node2: streaming pending, node3: streaming pending}
      - {node1: leader pending, node2: streaming, node3: streaming pending}
      - {node1: leader pending, node2: streaming, node3: streaming pending}
      - {node1: leader pending, node2: streaming, node3: streaming pending}
      - {node1: leader pending, node2: streaming lag=900, node3: streaming lag=7}
      - {node1: leader pending, node2: streaming lag=900, node3: streaming lag=7}
      - {node1: leader pending, node2: streaming lag=900, node3: streaming lag=7}
      - {node1: streaming, node2: streaming, node3: leader}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node3
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml switchover --force --leader node1 --candidate node3 pgha
logs:
- restarting PostgreSQL on node2
- restarting PostgreSQL on node3
- switching over from node1 to node3
