cluster: {cluster_standby: ../lyon}
facts:
  BothSites: follows
commands:
- 'tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 del /service/pgha/sync ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done'
