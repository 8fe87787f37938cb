facts:
  EtcdValue: '8'
peers:
  node3:
    MajorProgress:
      state: finished
      has_patroni: false
commands:
- etcd() { tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 "$@" ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done ; }; etcd put /service/pgha/initialize 7 && for key in leader status optime/leader sync failover failsafe history; do etcd del /service/pgha/"$key" || exit 1; done
