host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    units: {haproxy.service: running}
noop: already running with this configuration
