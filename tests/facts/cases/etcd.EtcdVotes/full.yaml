arg:
  endpoints: https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379
command: /usr/local/sbin/pgha-etcdctl --dial-timeout=2s --command-timeout=5s -w json --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 endpoint health 2>/dev/null || true
requires_command: /usr/local/sbin/pgha-etcdctl
output: |
  [{"endpoint":"https://10.0.0.11:2379","health":false,"took":"2ms","error":"Active Alarm(s): NOSPACE NOSPACE "},{"endpoint":"https://10.0.0.12:2379","health":false,"took":"2s","error":"context deadline exceeded"},{"endpoint":"https://10.0.0.13:2379","health":true,"took":"2ms"}]
fact:
  https://10.0.0.11:2379: true
  https://10.0.0.12:2379: false
  https://10.0.0.13:2379: true
