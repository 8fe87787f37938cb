facts:
  FilesAndUnits: null
refuses:
- could not read /var/lib/etcd/pgha
