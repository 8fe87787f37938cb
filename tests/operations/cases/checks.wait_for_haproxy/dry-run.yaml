host: haproxy
executing: false
noop: this changes nothing
