host: node2
arguments:
  step:
    services:
    - patroni
facts:
  OutdatedServices:
    patroni: x
    etcd: x
peers:
  node1:
    PatroniStatus:
      node1: leader
      node2: streaming synchronous
      node3: streaming synchronous
commands:
- systemctl restart patroni
