active: [node1, node2]
facts:
  FilesAndUnits:
    paths: desired
    units: {etcd.service: stopped}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none}}
  node3: unreachable
refuses:
- node1 has no etcd data, and the existing cluster (node1) has no quorum
