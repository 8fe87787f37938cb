host: pgbackrest
cluster: {groups: {pgbackrest: [pgbackrest, monitoring]}}
facts:
  FilesAndUnits: {paths: desired, units: {prometheus-alertmanager.service: running}}
noop: already running with this configuration
