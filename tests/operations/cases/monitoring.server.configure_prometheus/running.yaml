host: pgbackrest
cluster: {groups: {pgbackrest: [pgbackrest, monitoring]}}
facts:
  FilesAndUnits: {paths: desired, units: {prometheus.service: running}}
noop: already running with this configuration
