executing: false
facts: {}
noop: already tested
