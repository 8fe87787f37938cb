host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    units: {pgbouncer.service: running}
noop: already running with this configuration
