cluster: {cluster_durability: quorum}
facts:
  PatroniConfig: {but: {}}
  PatroniStatus: {node1: leader, node2: stopped, node3: stopped}
  ParameterValues:
    in turn:
    - {server: {synchronous_standby_names: 'ANY 1 (*)'}, overrides: []}
    - {server: {synchronous_standby_names: ''}, overrides: []}
commands:
- tries=0; until cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --set synchronous_mode=false ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done
- tries=0; until cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --set synchronous_mode=quorum ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done
