host: haproxy
arguments: {member: node2}
facts:
  HaproxyChecks: null
refuses: ["waiting for HAProxy's health checks of node2"]
