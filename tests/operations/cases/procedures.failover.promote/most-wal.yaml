host: node3
arguments: {candidate: null}
peers:
  node1:
    PatroniStatus: {node1: unreachable, node2: replaying replayed=7, node3: replaying replayed=8}
facts:
  PatroniStatus: {node1: unreachable, node2: streaming, node3: leader}
commands:
- runuser -u postgres -- touch /run/postgresql/pgha-accept-data-loss && { cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml failover --force pgha --candidate=node3 || true; }
