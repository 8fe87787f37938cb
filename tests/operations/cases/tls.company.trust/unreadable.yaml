cluster: {tls_certificate_file: db.crt, tls_key_file: db.key}
facts: {TrustedServers: null}
refuses: [could not read /etc/pgha/servers.crt]
