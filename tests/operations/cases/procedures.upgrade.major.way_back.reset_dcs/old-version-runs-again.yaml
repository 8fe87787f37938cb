facts:
  EtcdValue: '7'
peers:
  node3:
    MajorProgress:
      state: finished
noop: etcd describes the old data
