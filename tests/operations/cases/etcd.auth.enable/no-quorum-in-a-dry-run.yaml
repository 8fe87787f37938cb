executing: false
facts: {EtcdAuthEnabled: null}
noop: 'not ready yet: could not determine whether etcd requires passwords'
