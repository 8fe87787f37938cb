# The package's environment file does not show that this host was ever a member.
active: [node1, node2]
facts:
  FilesAndUnits:
    paths: none
    but: {/etc/default/etcd: {mode: "644"}}
    units: {etcd.service: masked}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none}}
  node3: unreachable
refuses:
- "cannot create a new etcd cluster: node3 may have etcd data, and could not be reached"
- see "etcd has lost its quorum" in docs/etcd.md.
