arguments:
  names: [haproxy]
  missing: []
facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/pgha/ca.crt: {mode: '644'}
noop: nothing is added to this host
