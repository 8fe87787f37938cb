executing: false
arguments: {candidate: null}
facts: {}
noop: done by another host
