untried: [node1]
facts:
  ConnectionErrors: {10.0.0.12:2380: No route to host}
refuses:
- 'node1 could not connect to port 2380 of node2 (etcd peers): No route to host'
- security group
