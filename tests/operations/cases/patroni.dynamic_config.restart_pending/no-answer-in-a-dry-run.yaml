executing: false
facts:
  PatroniStatus: null
noop: 'not ready yet: could not read the status of the members from Patroni'
