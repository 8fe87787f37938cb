# Patroni would refuse a database with another system identifier than `initialize`.
arguments: {plan: {is_other_database: true}}
facts:
  RestoreProgress: {plan: ours, patroni: inactive}
peers:
  node2: {RestoreProgress: {plan: ours, mark: reached with x, patroni: inactive}}
  node3: {RestoreProgress: {plan: ours, patroni: failed}}
commands:
- 'delete() { tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 del "$@" ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done ; }; for key in leader status optime/leader sync failover failsafe history initialize; do delete /service/pgha/"$key" || exit 1; done && delete --prefix /service/pgha/members/'
