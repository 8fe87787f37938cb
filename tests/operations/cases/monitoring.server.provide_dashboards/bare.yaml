host: pgbackrest
cluster: {groups: {pgbackrest: [pgbackrest, monitoring]}}
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/grafana/provisioning/datasources/pgha.yml root:root 644
- write /etc/grafana/provisioning/dashboards/pgha.yml root:root 644
- write /etc/grafana/pgha/overview.json root:root 644
- write /etc/grafana/pgha/capacity.json root:root 644
- write /etc/grafana/pgha/clusters.json root:root 644
