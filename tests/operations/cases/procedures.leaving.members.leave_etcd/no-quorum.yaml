cluster:
  groups:
    node2: []
    node3: []
facts: {EtcdMembers: null}
refuses: ['cannot remove a host: none of the etcd members that stay has a quorum']
