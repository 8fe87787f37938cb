cluster: {tls_certificate_file: db.crt, tls_key_file: db.key}
host: pgbackrest
noop: no service here has a port for applications
