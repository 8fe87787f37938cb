facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgha/ca.crt: changed}}
  ServiceCertificates: key other-ca
  TrustedCertificates: older
commands:
- command: write /etc/pgha/ca.crt root:root 644
  stdin_has: ['-----BEGIN CERTIFICATE-----', '-----END CERTIFICATE-----']
- rm -rf /etc/pgha/etcd/next && mkdir -m 700 /etc/pgha/etcd/next && (umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out /etc/pgha/etcd/next/tls.key ) && chown etcd /etc/pgha/etcd/next/tls.key && chmod 600 /etc/pgha/etcd/next/tls.key
- command: write /etc/pgha/etcd/tls.crt root:root 644 && mv -f /etc/pgha/etcd/next/tls.key /etc/pgha/etcd/tls.key && rm -rf /etc/pgha/etcd/next
  stdin_has: ['-----BEGIN CERTIFICATE-----', '-----END CERTIFICATE-----']
- rm -rf /etc/pgha/postgres/next && mkdir -m 700 /etc/pgha/postgres/next && (umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out /etc/pgha/postgres/next/tls.key ) && chown postgres /etc/pgha/postgres/next/tls.key && chmod 600 /etc/pgha/postgres/next/tls.key
- command: write /etc/pgha/postgres/tls.crt root:root 644 && mv -f /etc/pgha/postgres/next/tls.key /etc/pgha/postgres/tls.key && rm -rf /etc/pgha/postgres/next
  stdin_has: ['-----BEGIN CERTIFICATE-----', '-----END CERTIFICATE-----']
logs:
- "issuing a new key and certificate for etcd@node1: signed by another CA"
- "issuing a new key and certificate for postgres@node1: signed by another CA"
