# The service needs Patroni's configuration, and starts with Patroni.
facts:
  FilesAndUnits:
    paths: desired
    units: {patroni.service: stopped, pgha-early-failover.service: stopped}
noop: already installed
