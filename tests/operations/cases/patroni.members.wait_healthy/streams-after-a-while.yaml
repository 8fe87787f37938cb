host: node2
facts:
  PatroniCluster:
    in turn:
      - null
      - {node1: leader, node2: creating, node3: streaming}
      - {node1: leader, node2: streaming, node3: streaming}
noop: node2 is healthy
