arg:
  urls:
    node1: https://10.0.0.11:8008
    node2: https://10.0.0.12:8008
command: true | { status=$(curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt --connect-timeout 5 https://10.0.0.11:8008/patroni 2>/dev/null || echo null); cat; printf '%s %s\n' node1 "$status"; } | { status=$(curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt --connect-timeout 5 https://10.0.0.12:8008/patroni 2>/dev/null || echo null); cat; printf '%s %s\n' node2 "$status"; }
requires_command: curl
output: |
  node1 {"state": "running", "role": "master", "timeline": 2, "xlog": {"location": 50331648}, "dcs_last_seen": 1700000000}
  node2 null
fact:
- name: node1
  role: leader
  state: running
  timeline: 2
  lag: null
  pending_restart: false
  lowers: false
  only_lowers: false
  replayed: null
  address: ""
  reasons: []
  is_paused: false
  awaits_statements: false
  purpose: ''
  is_preferred: false
  written: 50331648
- name: node2
  role: replica
  state: unreachable
  timeline: null
  lag: null
  pending_restart: false
  lowers: false
  only_lowers: false
  replayed: null
  address: ""
  reasons: []
  is_paused: false
  awaits_statements: false
  purpose: ''
  is_preferred: false
  written: null
