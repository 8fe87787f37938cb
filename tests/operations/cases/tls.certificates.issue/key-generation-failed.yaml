facts:
  FilesAndUnits: {paths: desired}
  ServiceCertificates: nothing
commands:
- rm -rf /etc/pgha/etcd/next && mkdir -m 700 /etc/pgha/etcd/next && (umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out /etc/pgha/etcd/next/tls.key ) && chown etcd /etc/pgha/etcd/next/tls.key && chmod 600 /etc/pgha/etcd/next/tls.key
refuses:
- the certificate request of etcd@node1 is damaged
- Run the deploy again
