facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: masked}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: null}
  node3: {FilesAndUnits: {paths: none}}
refuses:
- could not determine whether node2 has etcd data
