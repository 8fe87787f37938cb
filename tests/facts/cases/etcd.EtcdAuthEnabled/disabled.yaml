arg:
  endpoints: https://10.0.0.11:2379,https://10.0.0.12:2379
  member: node1
command: NO_PROXY='*' timeout 10 etcdctl --cacert=/etc/pgha/ca.crt --cert=/etc/pgha/etcd/tls.crt --key=/etc/pgha/etcd/tls.key --dial-timeout=2s --command-timeout=5s --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379 user list 2>&1 >/dev/null && echo open || true
requires_command: etcdctl
output: |
  open
fact: false
