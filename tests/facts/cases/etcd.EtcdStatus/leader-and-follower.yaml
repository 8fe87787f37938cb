arg:
  endpoints: https://10.0.0.11:2379,https://10.0.0.12:2379
command: /usr/local/sbin/pgha-etcdctl --dial-timeout=2s --command-timeout=5s -w json --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379 endpoint status 2>/dev/null || true
requires_command: /usr/local/sbin/pgha-etcdctl
output: |
  [{"Endpoint":"https://10.0.0.11:2379","Status":{"header":{"cluster_id":1,"member_id":5,"revision":9,"raft_term":2},"version":"3.4.23","dbSize":20480,"leader":5,"raftIndex":9}},{"Endpoint":"https://10.0.0.12:2379","Status":{"header":{"cluster_id":1,"member_id":6,"revision":9,"raft_term":2},"version":"3.4.23","dbSize":24576,"leader":5,"raftIndex":9}}]
fact:
- endpoint: https://10.0.0.11:2379
  is_leader: true
  version: 3.4.23
  db_bytes: 20480
- endpoint: https://10.0.0.12:2379
  is_leader: false
  version: 3.4.23
  db_bytes: 24576
