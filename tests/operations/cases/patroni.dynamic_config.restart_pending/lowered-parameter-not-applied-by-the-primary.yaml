# Patroni keeps a standby at the primary's old value, so restarting the standby changes nothing.
active: [node2]
facts:
  PatroniStatus: {node1: leader, node2: streaming pending only_lowers, node3: streaming}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml restart --force pgha node2
refuses:
- node2 still has a pending restart after two restarts
- Run this again without --limit.
