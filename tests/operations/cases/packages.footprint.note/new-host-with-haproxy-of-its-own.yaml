host: haproxy
arguments:
  names: [haproxy, pgbouncer]
  missing: [pgbouncer]
facts:
  FilesAndUnits:
    in turn:
    - {paths: none}
    - paths: none
      but:
        /etc/haproxy/haproxy.cfg: {mode: '644'}
  HostOrigins:
    accounts: [haproxy]
    enabled: [haproxy.service]
  InstalledPackages: {ca-certificates: '1'}
  AllPackages: [bash, haproxy]
commands:
- mkdir -p -m 700 /etc/pgha/originals && cp -a /etc/haproxy/haproxy.cfg /etc/pgha/originals
- command: write /etc/pgha/footprint.json root:root 644
  stdin: '{"accounts": ["postgres", "etcd", "pgbouncer", "prometheus", "polkitd", "ssl-cert"], "enabled": ["haproxy.service"], "found": ["bash", "haproxy"], "packages": ["pgbouncer", "postgresql-common"]}

    '
