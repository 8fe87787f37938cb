arguments:
  step:
    services:
    - patroni
facts:
  OutdatedServices:
    patroni: x
  PatroniStatus:
    node1: leader
    node2: streaming synchronous
    node3: streaming synchronous
refuses:
- did not stop node1
