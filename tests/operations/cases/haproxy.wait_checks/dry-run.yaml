host: haproxy
executing: false
arguments: {member: node2}
noop: HAProxy reaches node2
