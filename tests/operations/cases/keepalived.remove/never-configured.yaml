host: haproxy
facts:
  FilesAndUnits: {paths: none}
noop: there is no virtual IP
