arg:
  endpoints: https://10.0.0.11:2379,https://10.0.0.12:2379
command: /usr/local/sbin/pgha-etcdctl --dial-timeout=2s --command-timeout=5s -w json --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379 member list 2>/dev/null || echo null
requires_command: /usr/local/sbin/pgha-etcdctl
output: |
  {"header":{"cluster_id":1,"member_id":2,"raft_term":2},"members":[{"ID":10276657743932975437,"name":"node1","peerURLs":["https://10.0.0.11:2380"],"clientURLs":["https://10.0.0.11:2379"]},{"ID":255,"isLearner":true,"peerURLs":["https://10.0.0.12:2380"]}]}
fact:
- id: 8e9e05c52164694d
  name: node1
  peer_url: https://10.0.0.11:2380
  is_learner: false
- id: ff
  name: ''
  peer_url: https://10.0.0.12:2380
  is_learner: true
