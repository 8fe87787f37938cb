host: pgbackrest
arguments:
  names: [pgbackrest]
  missing: [pgbackrest]
facts:
  FilesAndUnits: {paths: none}
  HostOrigins:
    accounts: [postgres]
    kept: true
  AllPackages: [bash]
commands:
- command: write /etc/pgha/footprint.json root:root 644
  stdin: '{"accounts": ["postgres", "etcd", "haproxy", "pgbouncer", "prometheus", "polkitd", "ssl-cert"], "enabled": [], "found": ["bash"], "packages": ["ca-certificates", "pgbackrest", "postgresql-common"]}

    '
