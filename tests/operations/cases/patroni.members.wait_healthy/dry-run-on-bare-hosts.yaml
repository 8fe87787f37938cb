executing: false
facts: {}
noop: node1 is healthy
