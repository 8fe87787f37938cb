executing: false
noop: node1 has applied the configuration
