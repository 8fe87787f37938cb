# It reports what hangs.
cluster: {cluster_durability: async}
facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-early-failover.service: running}
noop: already running with this configuration
