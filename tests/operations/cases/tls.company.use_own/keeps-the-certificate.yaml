cluster: {tls_certificate_file: db.crt, tls_key_file: db.key}
facts:
  FilesAndUnits: {but: {/etc/pgha/postgres/company.pem: {}}}
noop: it is prepared
