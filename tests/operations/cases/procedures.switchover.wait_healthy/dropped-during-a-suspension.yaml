arguments: {suspends: true}
requested: {old: node1, new: node2}
facts:
  PatroniConfig: {but: {synchronous_mode_strict: false}}
  PatroniStatus: {node1: leader, node2: streaming}
  EtcdValue: ""
commands:
- tries=0; until cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --set synchronous_mode_strict=true ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done
refuses:
- "could not switch over to node2: node1 is still the primary"
