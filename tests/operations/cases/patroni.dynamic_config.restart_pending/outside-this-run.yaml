active: [node1, haproxy]
facts:
  PatroniStatus: {node1: leader, node2: streaming pending, node3: streaming pending}
noop: nothing to restart
