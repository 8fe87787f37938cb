executing: false
facts:
  ServerObjects: null
noop: 'not ready yet: PostgreSQL does not answer'
