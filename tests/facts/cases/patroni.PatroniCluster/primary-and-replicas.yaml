arg:
  url: https://10.0.0.11:8008
command: curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt https://10.0.0.11:8008/cluster 2>/dev/null || echo null
requires_command: curl
output: |
  {"members": [
  {"name": "node1", "role": "leader", "state": "running", "api_url": "https://10.0.0.11:8008/patroni", "host": "10.0.0.11", "port": 5432, "timeline": 3, "pending_restart": true},
  {"name": "node2", "role": "replica", "state": "streaming", "api_url": "https://10.0.0.12:8008/patroni", "host": "10.0.0.12", "port": 5432, "timeline": 3, "lag": 0},
  {"name": "node3", "role": "replica", "state": "stopped", "api_url": "https://10.0.0.13:8008/patroni", "host": "10.0.0.13", "port": 5432, "lag": "unknown"}], "scope": "pgha"}
fact:
- name: node1
  role: leader
  state: running
  timeline: 3
  lag: null
  pending_restart: true
  lowers: false
  only_lowers: false
  replayed: null
  address: 10.0.0.11
  reasons: []
  is_paused: false
  awaits_statements: false
  purpose: ''
  is_preferred: false
  written: null
- name: node2
  role: replica
  state: streaming
  timeline: 3
  lag: 0
  pending_restart: false
  lowers: false
  only_lowers: false
  replayed: null
  address: 10.0.0.12
  reasons: []
  is_paused: false
  awaits_statements: false
  purpose: ''
  is_preferred: false
  written: null
- name: node3
  role: replica
  state: stopped
  timeline: null
  lag: null
  pending_restart: false
  lowers: false
  only_lowers: false
  replayed: null
  address: 10.0.0.13
  reasons: []
  is_paused: false
  awaits_statements: false
  purpose: ''
  is_preferred: false
  written: null
