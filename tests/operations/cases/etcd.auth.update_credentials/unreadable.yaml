facts:
  FilesAndUnits: null
refuses:
- could not read /usr/local/sbin/pgha-etcdctl
