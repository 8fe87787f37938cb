arg:
  endpoints: https://10.0.0.11:2379
command: /usr/local/sbin/pgha-etcdctl --dial-timeout=2s --command-timeout=5s --endpoints https://10.0.0.11:2379 user list 2>/dev/null && echo end || echo null
requires_command: /usr/local/sbin/pgha-etcdctl
output: |
  null
fact: null
