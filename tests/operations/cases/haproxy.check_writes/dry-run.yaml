host: haproxy
executing: false
facts: {}
noop: writes reach the primary
