arg:
  endpoints: https://10.0.0.11:2379
command: 'query() { /usr/local/sbin/pgha-etcdctl --dial-timeout=2s --command-timeout=5s --endpoints https://10.0.0.11:2379 user "$@" 2>/dev/null; }; names=$(query list) || names=null; for name in $names; do user=$(query get "$name") || name=null; echo "$name" $(echo "$user" | sed -n "s/^Roles: *//p"); done'
requires_command: /usr/local/sbin/pgha-etcdctl
output: '

  '
fact: {}
