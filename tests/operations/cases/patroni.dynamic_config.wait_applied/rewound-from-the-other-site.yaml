cluster: {cluster_standby: ../lyon}
facts:
  AppliedConfiguration:
    in turn:
      - {but: {pgha_site.members: ["10.0.0.11:8008"]}}
      - {}
commands:
- tries=0; until cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config -q --force -s pgha_site.saved=$(date +%s) ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done
noop: node1 has applied the configuration
