arg:
  endpoints: https://10.0.0.11:2379,https://10.0.0.12:2379
command: /usr/local/sbin/pgha-etcdctl --dial-timeout=2s --command-timeout=5s -w json --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379 member list 2>/dev/null || echo null
requires_command: /usr/local/sbin/pgha-etcdctl
output: |
  null
fact: null
