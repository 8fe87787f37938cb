host: pgbackrest
cluster: {groups: {pgbackrest: [pgbackrest, monitoring]}}
facts:
  FilesAndUnits: {paths: desired}
noop: Grafana's dashboards are up to date
