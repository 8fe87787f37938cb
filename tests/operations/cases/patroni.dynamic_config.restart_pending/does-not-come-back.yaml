facts:
  PatroniStatus:
    in turn:
      - {node1: leader, node2: streaming pending, node3: streaming pending}
      - {node1: leader, node2: starting, node3: streaming pending}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
refuses:
- timed out after 600 s waiting for a healthy cluster
- Look at `patronictl list` and `journalctl -u patroni` there.
logs:
- restarting PostgreSQL on node2
