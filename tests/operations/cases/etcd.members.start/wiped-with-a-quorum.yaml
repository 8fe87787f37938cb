facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: stopped}
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
peers:
  node2: {FilesAndUnits: null}
noop: joins the running cluster in the next step
