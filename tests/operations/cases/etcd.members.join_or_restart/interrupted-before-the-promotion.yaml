host: node2
facts:
  FilesAndUnits:
    paths: desired
    but:
      /etc/default/etcd-start: {mode: '644'}
    units: {etcd.service: running}
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12 learner]
noop: already running with this configuration
commands:
- tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.13:2379 member promote 2b ; do tries=$((tries + 1)); [ $tries -lt 120 ] && echo >&2 || exit 1; sleep 1; done
