# The run issued etcd's certificate, but not PostgreSQL's.
facts:
  FilesAndUnits:
    paths: desired
    but:
      /etc/pgha/ca.crt: {mtime: 3000}
      /etc/pgha/etcd/tls.crt: {mtime: 3000}
      /etc/pgha/postgres/tls.crt: {mtime: 2999}
  ServiceCertificates: key good
commands:
- rm -rf /etc/pgha/postgres/next && mkdir -m 700 /etc/pgha/postgres/next && (umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out /etc/pgha/postgres/next/tls.key ) && chown postgres /etc/pgha/postgres/next/tls.key && chmod 600 /etc/pgha/postgres/next/tls.key
- command: write /etc/pgha/postgres/tls.crt root:root 644 && mv -f /etc/pgha/postgres/next/tls.key /etc/pgha/postgres/tls.key && rm -rf /etc/pgha/postgres/next
  stdin_has: ['-----BEGIN CERTIFICATE-----', '-----END CERTIFICATE-----']
logs:
- "issuing a new key and certificate for postgres@node1: the CA file has changed"
