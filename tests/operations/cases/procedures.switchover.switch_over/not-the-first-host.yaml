host: node3
arguments: {candidate: null}
facts: {}
noop: done by another host
