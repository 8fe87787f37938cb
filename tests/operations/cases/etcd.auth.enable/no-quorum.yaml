facts: {EtcdAuthEnabled: null}
refuses:
- 'node1: could not determine whether etcd requires passwords'
- journalctl -u etcd
