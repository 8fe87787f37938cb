executing: false
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: masked}
  EtcdMembers: null
noop: there is no cluster to join yet
