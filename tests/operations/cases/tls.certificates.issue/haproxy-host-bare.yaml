host: haproxy
facts:
  FilesAndUnits: {paths: none}
  ServiceCertificates: {in turn: [nothing, key]}
commands:
- command: write /etc/pgha/ca.crt root:root 644
  stdin_has: ['-----BEGIN CERTIFICATE-----', '-----END CERTIFICATE-----']
- mkdir -p /etc/pgha/pgbouncer && chown root:root /etc/pgha/pgbouncer && find /etc/pgha/pgbouncer ! -type f ! -type d -delete && chmod 755 /etc/pgha/pgbouncer
- rm -rf /etc/pgha/pgbouncer/next && mkdir -m 700 /etc/pgha/pgbouncer/next && (umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out /etc/pgha/pgbouncer/next/tls.key ) && chown pgbouncer /etc/pgha/pgbouncer/next/tls.key && chmod 600 /etc/pgha/pgbouncer/next/tls.key
- command: write /etc/pgha/pgbouncer/tls.crt root:root 644 && mv -f /etc/pgha/pgbouncer/next/tls.key /etc/pgha/pgbouncer/tls.key && rm -rf /etc/pgha/pgbouncer/next
  stdin_has: ['-----BEGIN CERTIFICATE-----', '-----END CERTIFICATE-----']
logs:
- "issuing a new key and certificate for pgbouncer@haproxy: missing or unreadable"
