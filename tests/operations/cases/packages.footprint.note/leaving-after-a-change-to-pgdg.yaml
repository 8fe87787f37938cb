# The deploy that added PGDG's repository has installed these two packages.
cluster: {packages_source: pgdg}
arguments:
  names: [haproxy]
  missing: []
  is_leaving: true
facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/pgha/ca.crt: {mode: '644'}
  HostOrigins:
    footprint: {packages: [haproxy], found: [bash]}
commands:
- command: write /etc/pgha/footprint.json root:root 644
  stdin: '{"accounts": [], "enabled": [], "found": ["bash"], "packages": ["ca-certificates", "haproxy", "postgresql-common"]}

    '
