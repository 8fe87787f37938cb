active: [node1, node2]
noop: a host outside this run may still have the former certificate
