executing: false
facts:
  FilesAndUnits: {paths: none}
noop: etcd is healthy
