host: node2
facts:
  PatroniCluster: {node1: leader, node2: running, node3: streaming}
refuses:
- timed out after 600 s waiting for this member to be primary or streaming
- Look at `patronictl list` and `journalctl -u patroni` there.
