arg:
  endpoints: https://10.0.0.11:2379,https://10.0.0.12:2379
  member: node1
command: NO_PROXY='*' timeout 10 etcdctl --cacert=/etc/pgha/ca.crt --cert=/etc/pgha/etcd/tls.crt --key=/etc/pgha/etcd/tls.key --dial-timeout=2s --command-timeout=5s --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379 user list 2>&1 >/dev/null && echo open || true
requires_command: etcdctl
output: |
  {"level":"warn","ts":"2026-11-25T08:20:17.432492Z","logger":"etcd-client","caller":"v3/retry_interceptor.go:66","msg":"retrying of unary invoker failed","error":"rpc error: code = InvalidArgument desc = etcdserver: user name is empty"}
  Error: etcdserver: user name is empty
fact: true
