host: haproxy
arguments: {member: node2}
facts:
  HaproxyChecks: {node1: [L7STS, L7OK], node2: [L7OK, L7STS], node3: [L6RSP, L6RSP]}
noop: HAProxy reaches node2
