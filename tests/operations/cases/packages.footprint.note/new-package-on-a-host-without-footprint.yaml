cluster: {packages_source: distribution}
arguments:
  names: [curl, haproxy, prometheus]
  missing: [prometheus]
facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/pgha/ca.crt: {mode: '644'}
  HostOrigins:
    accounts: [haproxy]
commands:
- command: write /etc/pgha/footprint.json root:root 644
  stdin: '{"accounts": ["haproxy"], "enabled": ["firewalld.service"], "found": [], "packages": ["haproxy", "prometheus"]}

    '
