# The service could have left links there, which root would follow.
host: haproxy
facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgha/pgbouncer: {user: pgbouncer, mode: '700'}}}
  ServiceCertificates: key good
commands:
- mkdir -p /etc/pgha/pgbouncer && chown root:root /etc/pgha/pgbouncer && find /etc/pgha/pgbouncer ! -type f ! -type d -delete && chmod 755 /etc/pgha/pgbouncer
