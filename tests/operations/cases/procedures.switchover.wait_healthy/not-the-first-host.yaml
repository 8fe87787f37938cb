host: node2
facts: {}
noop: done by another host
