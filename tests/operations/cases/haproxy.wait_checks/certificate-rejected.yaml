host: haproxy
arguments: {member: node2}
facts:
  HaproxyChecks: {node1: [L7STS, L7OK], node2: [L6RSP, L7STS]}
refuses: ["waiting for HAProxy's health checks of node2", "Check HAProxy's statistics"]
