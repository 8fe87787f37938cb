arg:
  urls:
    node1: https://10.0.0.11:8008
    node2: https://10.0.0.12:8008
    node3: https://10.0.0.13:8008
command: true | { status=$(curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt --connect-timeout 5 https://10.0.0.11:8008/patroni 2>/dev/null || echo null); cat; printf '%s %s\n' node1 "$status"; } | { status=$(curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt --connect-timeout 5 https://10.0.0.12:8008/patroni 2>/dev/null || echo null); cat; printf '%s %s\n' node2 "$status"; } | { status=$(curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt --connect-timeout 5 https://10.0.0.13:8008/patroni 2>/dev/null || echo null); cat; printf '%s %s\n' node3 "$status"; }
requires_command: curl
output: |
  node1 {"state": "running", "role": "primary", "timeline": 2, "xlog": {"location": 50331648}}
  node2 {"state": "running", "role": "replica", "timeline": 2, "xlog": {"received_location": 50331648}, "quorum_standby": true, "replication_state": "streaming"}
  node3 {"state": "running", "role": "replica", "timeline": 2, "xlog": {"received_location": 50331648}, "sync_standby": true, "replication_state": "streaming"}
fact:
- {name: node1, role: leader, state: running, timeline: 2, lag: null, pending_restart: false, lowers: false, only_lowers: false, replayed: null, address: "", reasons: [], is_paused: false, awaits_statements: false, purpose: '', is_preferred: false, written: 50331648}
- {name: node2, role: quorum_standby, state: streaming, timeline: 2, lag: 0, pending_restart: false, lowers: false, only_lowers: false, replayed: null, address: "", reasons: [], is_paused: false, awaits_statements: false, purpose: '', is_preferred: false, written: null}
- {name: node3, role: sync_standby, state: streaming, timeline: 2, lag: 0, pending_restart: false, lowers: false, only_lowers: false, replayed: null, address: "", reasons: [], is_paused: false, awaits_statements: false, purpose: '', is_preferred: false, written: null}
