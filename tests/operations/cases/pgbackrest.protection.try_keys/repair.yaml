cluster:
  pgbackrest_repositories:
  - {name: offsite, type: s3, bucket: backups, endpoint: s3.example.net, region: eu, path: /pgha, retention_days: 60, full_schedule: Sun 05:00}
host: pgbackrest
arguments: {is_repair: true}
facts:
  HttpsResponse: "HTTP/1.1 200 OK\n\n<VersioningConfiguration/>"
noop: this changes nothing on the hosts
