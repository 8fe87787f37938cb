facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-early-failover.service: running}
noop: already running with this configuration
