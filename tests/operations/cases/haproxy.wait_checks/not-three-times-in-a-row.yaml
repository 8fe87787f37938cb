host: haproxy
arguments: {member: node2}
facts:
  HaproxyChecks:
    in turn: [{node2: [L7OK, L7STS]}, {node2: [L7OK, L7STS]}, {node2: [L4TOUT, L7STS]}, {node2: [L7OK, L7STS]}]
refuses: ["waiting for HAProxy's health checks of node2"]
