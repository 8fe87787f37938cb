cluster: {monitoring_networks: [10.2.0.0/24]}
arguments: {exporter: postgres}
facts:
  FilesAndUnits: {paths: desired, units: {prometheus-postgres-exporter.service: running}}
noop: already running with this configuration
