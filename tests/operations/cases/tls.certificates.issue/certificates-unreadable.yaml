# Files that could not be read may be valid, so nothing is replaced.
facts:
  FilesAndUnits: {paths: desired}
  ServiceCertificates: null
refuses:
- could not read /etc/pgha/etcd
