active: [node1, node2]
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: masked}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none}}
  node3: {FilesAndUnits: {paths: none}}
refuses:
- "Patroni cannot use a new etcd cluster until all members have started once: this run lacks node3"
- Run this again without --limit and --exclude.
