host: pgbackrest
cluster: {groups: {pgbackrest: [pgbackrest, monitoring]}, monitoring_alertmanager_file: missing.yml}
facts:
  FilesAndUnits: {paths: desired}
refuses:
- missing.yml does not exist
