peers: {haproxy: unreachable}
noop: this member gets new sessions
