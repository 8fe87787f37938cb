# The gate needs the service all the same.
cluster: {cluster_early_failover: false}
facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-early-failover.service: running}
noop: already running with this configuration
