platform: el8
active: [node1, node2, node3]
arguments: {candidate: node2}
facts:
  PatroniConfig: {}
  PatroniStatus: {node1: leader, node2: streaming lag=9, node3: streaming}
commands:
- command: curl --silent --show-error --fail --noproxy '*' --output /dev/null --max-time 60 --config - || true
  stdin_has:
  - '\"candidate\": \"node2\"'
