facts:
  EtcdValue: ''
refuses:
- etcd does not answer
