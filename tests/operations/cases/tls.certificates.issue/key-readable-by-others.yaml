# Only the key's mode is fixed; key and certificate stay.
facts:
  FilesAndUnits: {paths: desired}
  ServiceCertificates:
    in turn: [key good open, key good]
commands:
- chown etcd /etc/pgha/etcd/tls.key && chmod 600 /etc/pgha/etcd/tls.key
- chown postgres /etc/pgha/postgres/tls.key && chmod 600 /etc/pgha/postgres/tls.key
