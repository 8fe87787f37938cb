host: haproxy
facts:
  FilesAndUnits: {paths: desired}
noop: the user exists
